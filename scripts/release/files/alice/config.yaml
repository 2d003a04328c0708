models: [home:card.json, home:block.json, home:order.json, home:refund-amount.json, home:refund-age.json]
combine: {refund: worst}
plugins: [home:limits]
windows: [home:windows.json]
schemas:
  block: home:block.schema.json
  order: home:order.schema.json
  refund: home:refund.schema.json
  payout: home:payout.schema.json
  card: home:card.schema.json
  masked.transfer: home:transfer.schema.json
masks:
  masked.transfer:
    open: [time, amount]
    own: [device]
    shared: [payer, payee]
    secret: home:own.secret
    sharedSecret: home:shared.secret
lists:
  blocked: {file: home:blocked.txt, holds: ids, remark: "#"}
  watched: {entries: [S-7], match: exact}
rules:
  card:
    - {when: total > 5000, verdict: veto, reason: The weekly limit is reached.}
    - {when: shop in blocked, verdict: reject, reason: The shop is blocked.}
    - {when: shop in watched, verdict: review}
  block:
    - {when: "transactions.map(t, number(t.value)).sum() > 20000", verdict: reject}
  masked.transfer:
    - {otherwise: approve}
  payout:
    - {when: amount > 0, verdict: review}
    - {otherwise: approve}
review: {card: {}, payout: {sender: true}}
tests: {order: home:order-tests.csv}
clientAuth: required
