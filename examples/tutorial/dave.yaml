listen: 127.0.0.1:6104
api: 8204
models: [dave.txt]
thresholds: {card: {approveBelow: 0.025, rejectAbove: 0.383}}
review: {card: {}}
schemas: {card: card.schema.json}
windows: [windows.json]
rules: {card: [{when: terminal_reports > 0, verdict: reject}]}
tests: {card: tests.csv}
