# All names, accounts and limits are invented. The windows and computed fields are in windows.json.
schemas: {payment: home:payment.schema.json}
lists:
  sanctioned: {file: home:sanctions.csv, holds: ids, column: account, remark: none}
  exchanges: {entries: [X-1, X-2], holds: ids}
limits:
  payment:
    - {name: daily-limit, by: payer, sum: amount, max: 3000, over: 1d, reason: The payment exceeds the daily limit.}
    - name: cash-per-day
      by: payer
      sum: amount
      where: payee.startsWith('ATM-')
      max: 500
      per: day
      zone: Europe/Berlin
      reason: The cash of this calendar day would exceed its limit.
rules:
  payment:
    # A veto, because the other members could outvote a rejection.
    - name: sanctions
      when: payer in sanctioned || payee in sanctioned
      verdict: veto
      reason: A party is on the sanctions list.

    # These windows count every attempt, also the payment itself.
    - name: card-testing
      when: tiny_1h >= 3
      verdict: reject
      reason: The payer has tried three tiny amounts within an hour.
    - name: many-payees
      when: payees_1h > 4
      verdict: reject
      reason: The payer has paid more than four accounts within an hour.
    - name: split-payment
      when: amount >= 100 && same_1h >= 3
      verdict: reject
      reason: This is the third large payment to one account within an hour.
    - name: structuring
      when: amount >= 900 && amount < 1000 && near_7d >= 3
      verdict: reject
      reason: Three payments of this week lie just below the reporting limit.
    - name: round-amounts
      when: amount % 500 == 0 && round_7d >= 3
      verdict: reject
      reason: Three payments of this week have large round amounts.
    - name: exchanges
      when: to_exchange && exchanges_7d >= 3
      verdict: reject
      reason: This is the third payment to a listed exchange within a week.

    # These windows count earlier payments by their outcome, so a second try gains nothing.
    - name: new-payee
      when: to_payee_28d == 0 && amount > 1000
      verdict: reject
      reason: The amount is too large for a first payment to this account.
    - name: dormant-account
      when: paid_21d == 0 && amount > 1500
      verdict: reject
      reason: The amount is too large after three weeks without a payment.
    - name: unusual-amount
      when: has(largest_28d) && amount > 500 && amount > 20 * largest_28d
      verdict: reject
      reason: The amount is over twenty times the payer's largest recent one.
    - name: pass-through
      when: received_1d >= 800 && spent_1d + amount >= 0.9 * received_1d
      verdict: reject
      reason: Nearly all the money that came in today would leave again.
    - name: repeated-rejections
      when: rejected_1d >= 2
      verdict: reject
      reason: Two payments of this payer were rejected within a day.

    - otherwise: approve
