#!/usr/bin/env bash
# Makes disk.raw for scripts/emulated-cluster.sh: Debian 13 with a kubelet, Docker, and the archives of two images.
# It runs in that script's folder. Later runs use ./root again.
set -euo pipefail
clone=$(cd "$(dirname "$0")/../.." && pwd)

install_debian() {
  rm -rf root
  debootstrap --variant=minbase trixie root "$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)"
  # No service may start outside the guest.
  install <(printf '#!/bin/sh\nexit 101\n') root/usr/sbin/policy-rc.d
  DEBIAN_FRONTEND=noninteractive chroot root apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io \
    linux-image-cloud-amd64 initramfs-tools zstd systemd-sysv udev dbus kmod iproute2 iptables conntrack procps curl openssh-server \
    containerd containernetworking-plugins docker.io docker-cli docker-compose
  chroot root apt-get clean
  touch root/installed
}

images() { buildah --root "$PWD/images/storage" --runroot "$PWD/images/run" --storage-driver overlay "$@"; }

build_images() {
  rm -rf images root/*.tar
  "$clone/node_modules/.bin/node" -e 'import(process.argv[1]).then(({ buildImage }) => buildImage({ skip: assert.fail }, process.argv[2]))' \
    "$clone/test/deploy/image.ts" "$PWD/images"
  gcc -static -include signal.h -include unistd.h -x c -o pause - <<< 'int main(void) { signal(SIGTERM, _exit); for (;;) pause(); }'
  images from --name pause scratch
  images copy pause pause /pause
  images config --entrypoint '["/pause"]' --user 65535 pause
  images commit --rm pause pause
  for name in pause photon-quasar; do images push "$name" "docker-archive:root/$name.tar:localhost/$name:1"; done
}

etc() { install -D -m 644 /dev/stdin "root/etc/$1"; }
unit() { printf '[Service]\nExecStart=%s\nRestart=always\nRestartSec=5\n' "${*:2}" | etc "systemd/system/$1.service"; }

[ -e root/installed ] || install_debian
build_images
for name in kubelet kube-proxy coredns; do cp "$(command -v "$name")" root/usr/local/bin/; done
(cd "$clone" && cp --parents compose.yaml examples/loan.json "$OLDPWD/root/root/")
install -D plane/ssh.pub root/root/.ssh/authorized_keys
etc kube/ca.crt < plane/tls.crt
sed s/127.0.0.1/10.0.2.100/ kubeconfig | etc kube/conf
etc hostname <<< guest
etc hosts <<< '127.0.0.1 localhost guest'
etc resolv.conf <<< 'nameserver 10.0.2.15'
etc modules-load.d/pods.conf <<< $'br_netfilter\noverlay'
etc sysctl.d/pods.conf <<< net.ipv4.ip_forward=1
etc systemd/network/eth0.network <<< $'[Match]\nName=eth0\n[Network]\nAddress=10.0.2.15/24\nGateway=10.0.2.2'
etc kube/kubelet.yaml << END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
port: 27850
cgroupDriver: systemd
clusterDNS: [10.0.2.15]
clusterDomain: cluster.local
authentication: { x509: { clientCAFile: /etc/kube/ca.crt } }
authorization: { mode: AlwaysAllow }
imageGCHighThresholdPercent: 100
END
etc containerd/config.toml << END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
cni = { bin_dir = "/usr/lib/cni", conf_dir = "/etc/cni/net.d" }
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = { SystemdCgroup = true }
END
etc cni/net.d/pods.conflist << END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{
  "type": "bridge", "isDefaultGateway": true, "ipMasq": true, "hairpinMode": true,
  "ipam": { "type": "host-local", "subnet": "10.244.0.0/24" }
}] }
END
etc kube/Corefile << END
cluster.local {
  kubernetes {
    kubeconfig /etc/kube/conf
  }
}
END
unit coredns coredns -conf /etc/kube/Corefile
# With this node name, the API server reaches the kubelet at a forwarded loopback port.
node='--kubeconfig=/etc/kube/conf --hostname-override=localhost'
unit kubelet kubelet "$node" --config=/etc/kube/kubelet.yaml --node-ip=10.0.2.15 --housekeeping-interval=50s
unit kube-proxy kube-proxy "$node" --cluster-cidr=10.244.0.0/24
ln -sf /usr/lib/systemd/system/systemd-networkd.service root/etc/systemd/system/multi-user.target.wants/
rm -f root/etc/systemd/system/*.wants/{docker.service,*.timer} disk.raw
mke2fs -q -t ext4 -d root disk.raw 16G
