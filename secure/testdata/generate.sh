#!/bin/sh
# Regenerates the stores in java/, which ZooKeeper accepts. The keys are for tests only.
# It needs OpenSSL 3 and the keytool of Java 17.
set -eu
out=$(cd "$(dirname "$0")" && pwd)/java
mkdir -p "$out"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
new='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
keytool='keytool -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -noprompt'
import="$keytool -importcert -alias ca -file ca.crt -storetype PKCS12 -storepass changeit"
export='openssl pkcs12 -export -passout pass:changeit'

openssl req -x509 $new -keyout ca.key -out ca.crt -subj /CN=ca -days 36500
printf '[ca]\ndefault_ca=own\n[own]\ndatabase=index\nserial=serial\nnew_certs_dir=.\ncertificate=ca.crt
private_key=ca.key\ndefault_md=sha256\npolicy=any\nunique_subject=no\n[any]\ncommonName=optional\n' >ca.cnf
: >index
echo 01 >serial
issue() { # NAME END [OPTIONS]
	name=$1 end=$2
	shift 2
	echo subjectAltName=DNS:zoo1 >ext
	openssl req $new -keyout "$name.key" -out csr -subj "/CN=$name"
	openssl ca -batch -notext -config ca.cnf -in csr -extfile ext -startdate 20200101000000Z -enddate "$end" -out "$name.crt" "$@"
	cat "$name.key" "$name.crt" >"$name.pem"
}
issue server 21200101000000Z
issue expired 20210101000000Z
issue revoked 21200101000000Z
issue sha1 21200101000000Z -md sha1
openssl ca -config ca.cnf -revoke revoked.crt
openssl ca -config ca.cnf -gencrl -crldays 36500 | cat ca.crt - >crl-v1.crt

$export -in server.pem -out one-file.p12
$import -keystore one-file.p12
$export -in server.pem -legacy -out one-file-java8.p12
$import -keystore one-file-java8.p12 -J-Dkeystore.pkcs12.legacy
$export -in expired.pem -name a -out two-keys.p12
$export -in server.pem -name b -out b.p12
$keytool -importkeystore -srckeystore b.p12 -srcstorepass changeit -destkeystore two-keys.p12 -deststorepass changeit
$import -keystore no-mac.p12 -J-Dkeystore.pkcs12.certProtectionAlgorithm=NONE -J-Dkeystore.pkcs12.macAlgorithm=NONE
$export -in server.pem -nomac -out no-mac-key.p12
$export -in server.pem -macalg sha512 -keypbe aes-128-cbc -certpbe PBE-SHA1-RC2-128 -legacy -out sha512.p12
$export -in server.pem -keypbe NONE -certpbe NONE -out plain.p12
openssl pkcs12 -export -passout pass: -in server.pem -legacy -out empty-password.p12
encrypt() { # NAME OPTIONS
	name=$1
	shift
	openssl pkcs8 -topk8 -provider default -provider legacy -in server.key -passout pass:changeit "$@" | cat - server.crt >"$name.pem"
}
encrypt 3des -v1 PBE-SHA1-3DES
encrypt md5-des -v1 PBE-MD5-DES
encrypt pbes2-3des -v2 des3
encrypt scrypt -scrypt -scrypt_N 16
openssl req -x509 -key expired.key -subj /CN=other -set_serial -5 -days 36500 | cat - ca.crt >negative-serial.crt
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:brainpoolP256r1 -nodes -keyout other.key -subj /CN=other -days 36500 |
	cat - ca.crt >unusable-ca.crt
rm b.p12
cp ./*.p12 ca.crt crl-v1.crt negative-serial.crt unusable-ca.crt server.pem revoked.pem sha1.pem ./*des.pem scrypt.pem "$out"
chmod 644 "$out"/*
