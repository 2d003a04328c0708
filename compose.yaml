# Four validators on one machine, to try a network of several organisations: docker compose up
# Programs ask at localhost:8101 to 8104, each with its own token: docker compose exec alice cat /homes/alice.token
# For real networks each organisation has its own home, and a password that nobody else knows: see docs/operate.md.
x-validator: &validator
  image: photon-quasar
  build: .
  environment: { PQ_PASSWORD: only for trials }
  volumes: [homes:/homes, ./examples/loan.json:/loan.json:ro]

services:
  setup:
    <<: *validator
    entrypoint: [sh, -ec]
    command:
      - |
        umask 077
        for at in alice:5001 bob:5002 carol:5003 dave:5004; do
          name=$${at%:*}
          [ -e /homes/$$name ] || pq init --home /homes/$$name --name $$name --address $$at
          [ -e /homes/$$name.token ] || pq clients add trial --role propose,read --home /homes/$$name > /homes/$$name.token
        done
        [ -e /homes/genesis.json ] || pq genesis create /homes/*/validator.json --chain trial --out /homes/genesis.json

  alice: &member
    <<: *validator
    depends_on: { setup: { condition: service_completed_successfully } }
    restart: on-failure
    command: start --home /homes/alice --genesis /homes/genesis.json --models /loan.json --api 0.0.0.0:8101
    ports: ['127.0.0.1:8101:8101']
  bob:
    <<: *member
    command: start --home /homes/bob --genesis /homes/genesis.json --models /loan.json --api 0.0.0.0:8102
    ports: ['127.0.0.1:8102:8102']
  carol:
    <<: *member
    command: start --home /homes/carol --genesis /homes/genesis.json --models /loan.json --api 0.0.0.0:8103
    ports: ['127.0.0.1:8103:8103']
  dave:
    <<: *member
    command: start --home /homes/dave --genesis /homes/genesis.json --models /loan.json --api 0.0.0.0:8104
    ports: ['127.0.0.1:8104:8104']

volumes: { homes: {} }
