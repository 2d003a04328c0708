# A card may spend 1000 in a calendar month. The network must keep records for 32 days.
schemas: {card: home:card.schema.json}
windows: [home:windows.json]
tests: {card: home:tests.csv}
rules:
  card:
    - name: limit
      when: spent + amount > 1000
      verdict: veto
      reason: The payment exceeds the monthly limit.
    - otherwise: approve
