#!/usr/bin/env bash
# certificates.sh DIR: makes ca.pem, and server.pem and client.pem with their keys, all RSA of 2,048 bits.
set -eu
mkdir -p "$1"
cd "$1"
issue() { openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2> log || { cat log >&2; exit 1; }; }
issue ca
for name in server client; do
  issue $name -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1,DNS:localhost
  cat $name.key >> $name.pem
done
