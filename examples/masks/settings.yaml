schemas: {masked.card: card.schema.json}
masks:
  masked.card:
    open: [amount, ratio]
    shared: [terminal]
    secret: home:own.secret
    sharedSecret: home:shared.secret
windows: [windows.json]
rules:
  masked.card:
    - {when: terminal_reports > 0, verdict: reject}
    - {when: ratio >= 8, verdict: reject}
    - {otherwise: approve}
