listen: 127.0.0.1:6103
api: 8203
models: [carol.txt]
thresholds: {card: {approveBelow: 0.03545, rejectAbove: 0.3123}}
review: {card: {}}
schemas: {card: card.schema.json}
windows: [windows.json]
rules: {card: [{when: terminal_reports > 0, verdict: reject}]}
tests: {card: tests.csv}
