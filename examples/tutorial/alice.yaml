listen: 127.0.0.1:6101
api: 8201
models: [alice.txt]
thresholds: {card: {approveBelow: 0.0175, rejectAbove: 0.34}}
review: {card: {}}
schemas: {card: card.schema.json}
windows: [windows.json]
rules: {card: [{when: terminal_reports > 0, verdict: reject}]}
tests: {card: tests.csv}
