#!/usr/bin/env bash
# build-image.sh STORE: builds deploy/Dockerfile as localhost/vivarium:local in a new image store, without an image
# registry. The base stands in for the Dockerfile's: Debian 12 from debootstrap, with the same line of Node from conda-forge.
# Run it in a mount namespace of its own, so that no mount outlives it.
set -eu
cd "$(dirname "$0")/../../.."
store=$1
line=$(sed -n 's/^ARG BASE=node:\([0-9]*\).*/\1/p' deploy/Dockerfile)
base=$HOME/.cache/vivarium/image-base-$line

if [ ! -d "$base" ]; then
  mkdir -p "$(dirname "$base")"
  work=$(mktemp -d "$base.XXXXXX")
  trap 'rm -rf --one-file-system "$work"' EXIT
  debootstrap --variant=minbase bookworm "$work/root" > "$work/log" || { tail "$work/log" >&2 && exit 1; }
  rm -f "$work"/root/var/cache/apt/archives/*.deb
  micromamba create --quiet --yes --override-channels --channel conda-forge --always-copy \
    --prefix "$work/root/opt/node" --relocate-prefix /opt/node "nodejs=$line"
  ln -s /opt/node/bin/{node,npm,npx} "$work/root/usr/local/bin"
  mv "$work/root" "$base"
fi

buildah() { command buildah --root "$store/root" --runroot "$store/run" "$@"; }
container=$(buildah from scratch)
buildah add --quiet "$container" "$base" /
buildah config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$container"
buildah commit --quiet --rm "$container" localhost/base

# npm in the build trusts the authorities that it trusts here.
trust=()
if [ -n "${NODE_EXTRA_CA_CERTS:-}" ]; then
  echo cafile=/run/authorities.pem > "$store/npmrc"
  trust=(--volume "$NODE_EXTRA_CA_CERTS:/run/authorities.pem:ro" --volume "$store/npmrc:/root/.npmrc:ro")
fi
# The steps use this machine's network as it is: another isolation would add a bridge and firewall rules to it.
buildah build --isolation chroot --pull-never "${trust[@]}" --build-arg BASE=localhost/base \
  --file deploy/Dockerfile --tag localhost/vivarium:local .
