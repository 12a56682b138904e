package secure

import (
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf8"
)

// subjectNames lists the attributes that RFC 2253 names. Others are written as OIDs.
var subjectNames = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
}

// attribute is one part of a subject, such as CN=bob. A multi-valued part is a set, which
// encoding/asn1 recognizes by the type's name.
type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}
type attributeSET []attribute

// Subject returns a certificate's subject exactly as Java formats it, such as
// CN=bob,OU=people,O=example, which is how ACLs name x509 users. It returns "" if the subject is
// missing or malformed.
func Subject(cert *x509.Certificate) string { return subject(cert.RawSubject) }

func subject(raw []byte) string {
	var all []attributeSET
	if rest, err := asn1.Unmarshal(raw, &all); err != nil || len(rest) > 0 {
		return ""
	}
	slices.Reverse(all)
	places := make([]string, 0, len(all))
	for _, set := range all {
		parts := make([]string, 0, len(set))
		for _, a := range set {
			parts = append(parts, a.String())
		}
		places = append(places, strings.Join(parts, "+"))
	}
	return strings.Join(places, ",")
}

// String returns name=value.
func (a *attribute) String() string {
	name, known := subjectNames[a.Type.String()]
	if !known {
		name = a.Type.String()
	}
	switch a.Value.Tag {
	case asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagT61String, asn1.TagIA5String, asn1.TagGeneralString, asn1.TagBMPString:
		if known && utf8.Valid(a.Value.Bytes) {
			return name + "=" + escapeSubject(string(a.Value.Bytes))
		}
	}
	return name + "=#" + hex.EncodeToString(a.Value.FullBytes)
}

// escapeSubject escapes separators, and white space at either end of the value.
func escapeSubject(s string) string {
	const space = " \r"
	lead := len(s) - len(strings.TrimLeft(s, space))
	trail := len(strings.TrimRight(s, space))
	var b strings.Builder
	for i, r := range s {
		switch {
		case r == 0:
			b.WriteString(`\00`)
			continue
		case strings.ContainsRune(`,=+<>#;"\`, r), i < lead, i >= trail:
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}
