listen: 127.0.0.1:6102
api: 8202
models: [bob.txt]
thresholds: {card: {approveBelow: 0.028, rejectAbove: 0.52}}
review: {card: {}}
schemas: {card: card.schema.json}
windows: [windows.json]
rules: {card: [{when: terminal_reports > 0, verdict: reject}]}
tests: {card: tests.csv}
