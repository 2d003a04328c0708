models: [home:scams/model.onnx]
tests:
  message: home:tests.csv
timeoutPhase: 5s
