package secure

import (
	"crypto/fips140"
	"crypto/x509"
	"fmt"
)

// explainFIPS, when deferred, turns the failure of a parser in strict FIPS mode into an error that
// names the mode. Go then panics on SHA-1 and MD5, and rejects short salts and 3DES.
func explainFIPS(err *error) {
	if !fips140.Enforced() {
		return
	}
	const remedy = "use an unencrypted PEM file, or GODEBUG=fips140=on"
	if r := recover(); r != nil {
		*err = fmt.Errorf("needs an algorithm that GODEBUG=fips140=only forbids (%v): %s", r, remedy)
	} else if *err != nil {
		*err = fmt.Errorf("%w; if GODEBUG=fips140=only forbids its encryption, %s", *err, remedy)
	}
}

// verifiable reports whether a signature can be checked without a panic.
func verifiable(algorithm x509.SignatureAlgorithm) bool {
	usesSHA1 := algorithm == x509.SHA1WithRSA || algorithm == x509.ECDSAWithSHA1 || algorithm == x509.DSAWithSHA1
	return !usesSHA1 || !fips140.Enforced()
}
