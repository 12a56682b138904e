package campaign

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"text/template"
	"time"

	"go.yaml.in/yaml/v3"

	"quoll/internal/dns"
	"quoll/internal/human"
)

// probe tests a condition on a server, in exactly one of three ways.
type probe struct {
	send    *template.Template // to the client port
	http    *template.Template // a URL, or a path on the client port
	command *template.Template
	expect  *regexp.Regexp // nil: any response
	timeout time.Duration
}

// How much of a response a probe reads.
const (
	maxResponse = 64 << 10
	maxPage     = 1 << 20 // over HTTP; metrics pages are long
)

func readProbe(to **probe) setter {
	return func(n *yaml.Node) error {
		p := &probe{timeout: time.Second}
		*to = p
		err := readKeys(n, map[string]setter{
			"send": templated(&p.send), "http": templated(&p.http), "command": templated(&p.command),
			"expect": parsed(&p.expect, "a regular expression", regexp.Compile), "timeout": duration(&p.timeout),
		})
		ways := 0
		for _, t := range []*template.Template{p.send, p.http, p.command} {
			if t != nil {
				ways++
			}
		}
		if err == nil && ways != 1 {
			err = errors.New("a probe needs exactly one of send, http and command")
		}
		return err
	}
}

// run returns nil if the condition holds.
func (p *probe) run(ctx context.Context, v *variables) (err error) {
	ctx, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	var response []byte
	var cut bool
	switch {
	case p.send != nil:
		response, err = p.exchange(ctx, v)
		cut = len(response) == maxResponse
	case p.http != nil:
		response, err = p.get(ctx, v)
		cut = len(response) == maxPage
	default:
		response, err = v.run(ctx, p.command)
	}
	if err == nil && !p.matches(response) {
		err = fmt.Errorf("the response %.200q does not match %q", response, p.expect)
		if cut {
			err = fmt.Errorf("%w in its first %s, and a probe reads no more; request a shorter one",
				err, human.Bytes(len(response)))
		}
	}
	return err
}

func (p *probe) matches(response []byte) bool { return p.expect == nil || p.expect.Match(response) }

func (v *variables) clientAddress() string {
	return net.JoinHostPort(v.Host, strconv.Itoa(v.ClientPort))
}

// exchange sends a request and reads until the response matches or ends.
func (p *probe) exchange(ctx context.Context, v *variables) ([]byte, error) {
	request, err := v.expand(p.send)
	if err != nil {
		return nil, err
	}
	conn, err := dns.Dial(ctx, new(net.Dialer), v.clientAddress())
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	_, err = io.WriteString(conn, request)
	response, n := make([]byte, maxResponse), 0
	for err == nil && n < len(response) && (n == 0 || !p.matches(response[:n])) {
		var more int
		more, err = conn.Read(response[n:])
		n += more
	}
	if n == 0 {
		return nil, fmt.Errorf("no response to %q: %w", request, err)
	}
	return response[:n], nil
}

// direct ignores HTTP_PROXY, which cannot reach the servers, and keeps no connections.
var direct = &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: dns.DialContext(new(net.Dialer))}}

func (p *probe) get(ctx context.Context, v *variables) ([]byte, error) {
	url, err := v.expand(p.http)
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(url, "/") {
		url = "http://" + v.clientAddress() + url
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := direct.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }() // only read
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s", url, response.Status)
	}
	return io.ReadAll(io.LimitReader(response.Body, maxPage))
}
