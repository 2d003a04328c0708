# The policy of compose.yaml.
models: [home:loan.json]
