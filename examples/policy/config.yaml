schemas: {card: home:card.schema.json}
windows: [home:windows.json]
models: [home:model.txt]
tests: {card: home:tests.csv}
rules:
  card:
    - {when: terminal_frauds > 15, verdict: veto, reason: "This terminal has too many frauds."}
