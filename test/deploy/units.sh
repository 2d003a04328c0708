# Runs as root under a booted systemd. It follows the steps at the top of pq-signer.service and pq.service, and prints what happens.
set -eu
exec 2>&1
trap '[ $? = 0 ] || journalctl --no-pager -o cat -n 40' EXIT
PACKAGE=/usr/local/lib/node_modules/photon-quasar

eventually() {
  until "$@"; do
    ((SECONDS < 600)) || { echo "Waited in vain for: $*"; return 1; }
    sleep 0.5
  done
}
is_approved() {
  curl -s 127.0.0.1:8080/pq.v1.Decisions/Propose -H 'content-type: application/json' -H "authorization: Bearer $TOKEN" \
    -d '{"record":{"kind":"'"$1"'","key":"'"$2"'","data":{"amount":50,"country":"DE"}},"wait":"30s"}' | grep -q '"act":"YES"'
}
pay() {
  eventually is_approved "$@"
  echo "YES $2"
}
has_restarted() { [ "$(systemctl show -P NRestarts pq)" != 0 ]; }

systemd-sysusers /deploy/sysusers.conf
cp /deploy/*.service /etc/systemd/system/
mkdir /etc/pq
(umask 077; echo 'a password for tests' > /etc/pq/password; echo 'another password for tests' > /etc/pq/signer-secret)

pq signer init --home /var/lib/pq-signer --password-file /etc/pq/signer-secret
chown -R pq-signer:pq /var/lib/pq-signer
systemctl enable --now pq-signer
eventually test -S /run/pq-signer/signer.sock

pq init --home /var/lib/pq --name alice --address 127.0.0.1:5001 --password-file /etc/pq/password --signer unix:/run/pq-signer/signer.sock
pq genesis create /var/lib/pq/validator.json --chain units --open-ms 20s --out /etc/pq/genesis.json
cp "$PACKAGE"/examples/fraud.onnx* /var/lib/pq/
printf 'api: 8080\nmodels: [home:fraud.onnx]\ntimeoutPhase: 9s\n' >> /var/lib/pq/config.yaml
mkdir -p /var/lib/pq/own/node_modules
cp -r "$PACKAGE"/node_modules/yaml /var/lib/pq/own/node_modules/
cat > /var/lib/pq/own/index.ts << 'END'
import { Agent, type PluginContext } from 'photon-quasar';
import { parse } from 'yaml';
export default ({ agent }: PluginContext) => {
  if (agent instanceof Agent) agent.addModule('own', () => parse('{verdict: approve, weight: 1}'), ['lease']);
};
END
echo 'plugins: [home:own]' >> /var/lib/pq/config.yaml
TOKEN=$(pq clients add shop --role propose,read --home /var/lib/pq)
chown -R pq:pq /var/lib/pq
systemctl enable --now pq
pay order after-the-start
eventually is_approved lease by-the-plugin
test -n "$(find /var/cache/pq -type f)"

for unit in pq pq-signer; do
  pid=$(systemctl show -P MainPID $unit)
  echo "SANDBOX $unit" $(grep -E '^(CapEff|NoNewPrivs|Seccomp):' /proc/"$pid"/status) "$(findmnt -N "$pid" -no VFS-OPTIONS / | tail -n 1 | cut -d, -f1)"
done

echo 'rules: {loan: [{otherwise: approve}]}' >> /var/lib/pq/config.yaml
# On a busy machine, the model's probe may be late. The validator then keeps its policy, and the reload fails.
eventually systemctl reload pq
pay loan after-a-reload

systemctl restart pq-signer
pay order after-a-restart-of-the-signer

systemctl kill --kill-who=main --signal=KILL pq
eventually has_restarted
pay order after-a-kill

systemctl stop pq pq-signer
echo "RESULTS $(systemctl show -P Result pq) $(systemctl show -P Result pq-signer)"
