package secure

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"quoll/internal/dns"
	"quoll/internal/memory"
	"quoll/internal/textfile"
)

const (
	maxList     = 64 << 20         // the largest public CRLs are tens of megabytes
	fetchTime   = 3 * time.Second  // per CRL; the handshake waits for it
	listRefresh = 10 * time.Minute // refetch interval; a CRL stays in use while it is valid
)

// revokedError reports a certificate that is revoked, or whose revocation status is unknown.
type revokedError struct {
	Subject string
	Why     string
}

// Error implements error.
func (e *revokedError) Error() string {
	return fmt.Sprintf("the certificate of %q %s", e.Subject, e.Why)
}

// revocations caches the CRLs that certificates refer to.
type revocations struct {
	fetch func(ctx context.Context, url string) ([]byte, error)
	now   func() time.Time

	mu    sync.Mutex
	lists map[string]*fetched
}

// fetched is a CRL and the time it was requested.
type fetched struct {
	mu    sync.Mutex
	asked time.Time
	list  *x509.RevocationList
	err   error
}

// due reports whether to fetch the CRL: at once when it expires, and then every few seconds until
// there is a valid one.
func (f *fetched) due(now time.Time) bool {
	switch age := now.Sub(f.asked); {
	case f.list != nil && expired(f.list, now):
		return age > fetchTime || !expired(f.list, f.asked)
	case f.err != nil:
		return age > fetchTime
	default:
		return f.list == nil || age > listRefresh
	}
}

func expired(list *x509.RevocationList, now time.Time) bool {
	return !list.NextUpdate.IsZero() && now.After(list.NextUpdate)
}

// check looks up each certificate of a chain, except the trust anchor, in its issuer's CRL.
func (r *revocations) check(ctx context.Context, chain []*x509.Certificate, given []*x509.RevocationList) error {
	for i := range len(chain) - 1 {
		if err := r.checkOne(ctx, chain[i], chain[i+1], given); err != nil {
			return err
		}
	}
	return nil
}

func (r *revocations) checkOne(ctx context.Context, cert, issuer *x509.Certificate, given []*x509.RevocationList) error {
	why := "names no revocation list, and the trust store holds none from its issuer: add one to it in PEM format, or set crl=false"
	lists := slices.Clone(given)
	for _, point := range cert.CRLDistributionPoints {
		list, err := r.get(ctx, point)
		if err != nil {
			why = fmt.Sprintf("cannot be checked against the revocation list %s: %v", point, err)
			continue
		}
		lists = append(lists, list)
	}
	found := false
	for _, list := range lists {
		if !bytes.Equal(list.RawIssuer, issuer.RawSubject) {
			continue
		}
		if !verifiable(list.SignatureAlgorithm) {
			why = "cannot be checked: its issuer's revocation list is signed with SHA-1, which GODEBUG=fips140=only forbids"
			continue
		}
		if list.CheckSignatureFrom(issuer) != nil {
			continue
		}
		if expired(list, r.now()) {
			why = "cannot be checked: its issuer's revocation list has been out of date since " + list.NextUpdate.UTC().Format(time.RFC3339)
			continue
		}
		found = true
		if slices.ContainsFunc(list.RevokedCertificateEntries, func(e x509.RevocationListEntry) bool {
			return e.SerialNumber.Cmp(cert.SerialNumber) == 0
		}) {
			return &revokedError{cert.Subject.String(), "is revoked by its issuer"}
		}
	}
	if !found {
		return &revokedError{cert.Subject.String(), why}
	}
	return nil
}

// get returns the CRL at a distribution point. Concurrent callers share one fetch.
func (r *revocations) get(ctx context.Context, point string) (*x509.RevocationList, error) {
	r.mu.Lock()
	if r.lists == nil {
		r.lists = map[string]*fetched{}
	}
	f := r.lists[point]
	if f == nil {
		f = &fetched{}
		r.lists[point] = f
	}
	r.mu.Unlock()

	f.mu.Lock()
	defer f.mu.Unlock()
	if now := r.now(); f.due(now) {
		f.asked = now
		list, err := r.load(ctx, point)
		f.err = err
		if err == nil {
			f.list = list
		}
	}
	if f.list != nil { // keep using the previous CRL while it is valid
		return f.list, nil
	}
	return nil, f.err
}

func (r *revocations) load(ctx context.Context, point string) (*x509.RevocationList, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTime)
	defer cancel()
	data, err := r.fetch(ctx, point)
	if err != nil {
		return nil, err
	}
	return parseListFile(data)
}

// parseListFile parses a CRL in DER, or the first one in PEM.
func parseListFile(data []byte) (*x509.RevocationList, error) {
	text, binary := textfile.Decode(data)
	if block, _ := pem.Decode([]byte(strings.Join(textfile.Lines(text), "\n"))); block != nil {
		return parseList(block.Bytes)
	}
	list, err := parseList(data)
	if err != nil && binary != nil {
		return nil, fmt.Errorf("%w; as PEM: %w", err, binary)
	}
	return list, textfile.Explain(err, text)
}

// parseList parses a CRL. crypto/x509 reads only version 2; version 1, which openssl writes without
// a crlnumber file, differs in having no version field and no extensions.
func parseList(der []byte) (*x509.RevocationList, error) {
	list, err := x509.ParseRevocationList(der)
	if err == nil {
		return list, nil
	}
	var v1 struct{ Signed, Algorithm, Signature asn1.RawValue }
	if _, failure := asn1.Unmarshal(der, &v1); failure != nil || bytes.HasPrefix(v1.Signed.Bytes, []byte{asn1.TagInteger}) {
		return nil, err
	}
	signed := sequence(slices.Concat([]byte{asn1.TagInteger, 1, 1}, v1.Signed.Bytes))
	list, err = x509.ParseRevocationList(sequence(slices.Concat(signed, v1.Algorithm.FullBytes, v1.Signature.FullBytes)))
	if err != nil {
		return nil, err
	}
	list.Raw, list.RawTBSRevocationList = der, v1.Signed.FullBytes // what the issuer signed
	return list, nil
}

// fetch retrieves a CRL from a distribution point named in a trusted certificate.
func fetch(ctx context.Context, point string) ([]byte, error) {
	u, err := url.Parse(point)
	if err != nil {
		return nil, err
	}
	switch u.Scheme {
	case "file":
		return readFile(u.Path)
	case "http", "https":
	default:
		return nil, fmt.Errorf("the URL scheme %s is not supported", u.Scheme)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, point, nil)
	if err != nil {
		return nil, err
	}
	client := *http.DefaultClient
	if t, ok := http.DefaultTransport.(*http.Transport); ok && client.Transport == nil {
		t = t.Clone()
		t.DialContext, t.DisableKeepAlives = dns.DialContext(&net.Dialer{Timeout: 30 * time.Second}), true
		client.Transport = t
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("HTTP status %s", response.Status)
	}
	return memory.ReadAll(response.Body, maxList)
}
