# A card may spend 1000 within a day, and a gold card 5000. Every member needs the same list.
schemas: {card: home:card.schema.json}
windows: [home:windows.json]
tests: {card: home:tests.csv}
lists:
  gold: {entries: [C-2], holds: ids}
rules:
  card:
    - name: limit
      when: 'spent + amount > (card in gold ? 5000 : 1000)'
      verdict: veto
      reason: The payment exceeds the limit of this card.
    - otherwise: approve
