schemas: {card: card.schema.json}
rules:
  card:
    - {when: terminal_frauds > 15, verdict: veto, reason: "This terminal has too many frauds."}
