# A card may spend 1000 euros within a day, in any listed currency. The rate is invented.
schemas: {card: home:card.schema.json}
limits:
  card:
    - name: daily
      by: card
      sum: "currency == 'EUR' ? amount : currency == 'USD' ? amount * 0.9 : null"
      max: 1000
      over: 1d
rules:
  card: [{otherwise: approve}]
tests: {card: home:tests.csv}
