# Four validators on one machine, to try a network of several organisations: docker compose up
# Programs ask at localhost:8101 to 8104, each with its own token: docker compose exec alice cat /homes/alice/trial.token
# They judge by the folder examples/loan-policy. For another one: POLICY=./my-policy docker compose up
# For real networks each organisation has its own home, and a password that nobody else knows: see docs/operate.md.
x-validator: &validator
  image: photon-quasar
  pull_policy: never
  # The API needs no TLS here, because its ports are published only at 127.0.0.1.
  environment: { PQ_PASSWORD: only for trials, PQ_METRICS_LISTEN: '9464', PQ_PLAIN_HTTP: 'true' }
  depends_on: { setup: { condition: service_completed_successfully } }
  restart: on-failure

services:
  # Makes whatever is missing, so it can run again after an interruption.
  setup:
    image: photon-quasar
    build: .
    # New volumes belong to root.
    user: root
    environment: { PQ_PASSWORD: only for trials }
    volumes: [alice:/homes/alice, bob:/homes/bob, carol:/homes/carol, dave:/homes/dave]
    entrypoint: [sh, -ec]
    command:
      - |
        umask 077
        genesis=/homes/alice/genesis.json
        for at in alice:5001 bob:5002 carol:5003 dave:5004; do
          home=/homes/$${at%:*}
          [ -e $$home/keystore.json ] || pq init --home $$home --name $${at%:*} --address $$at
          [ -e $$home/clients.json ] || pq clients add trial --role propose,read --scope all --home $$home > $$home/trial.token
          [ ! -e $$home/genesis.json ] || genesis=$$home/genesis.json
        done
        [ -e $$genesis ] || pq genesis create /homes/*/validator.json --chain trial --out $$genesis
        for home in /homes/*/; do
          [ -e $$home/genesis.json ] || cp $$genesis $$home
        done
        chown -R 1000:1000 /homes

  alice:
    <<: *validator
    command: start --home /homes/alice --policy /policy --api 0.0.0.0:8101
    volumes: [alice:/homes/alice, '${POLICY:-./examples/loan-policy}:/policy:ro']
    ports: ['127.0.0.1:8101:8101']
  bob:
    <<: *validator
    command: start --home /homes/bob --policy /policy --api 0.0.0.0:8102
    volumes: [bob:/homes/bob, '${POLICY:-./examples/loan-policy}:/policy:ro']
    ports: ['127.0.0.1:8102:8102']
  carol:
    <<: *validator
    command: start --home /homes/carol --policy /policy --api 0.0.0.0:8103
    volumes: [carol:/homes/carol, '${POLICY:-./examples/loan-policy}:/policy:ro']
    ports: ['127.0.0.1:8103:8103']
  dave:
    <<: *validator
    command: start --home /homes/dave --policy /policy --api 0.0.0.0:8104
    volumes: [dave:/homes/dave, '${POLICY:-./examples/loan-policy}:/policy:ro']
    ports: ['127.0.0.1:8104:8104']

volumes: { alice: {}, bob: {}, carol: {}, dave: {} }
