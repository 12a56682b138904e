package kerberos

import (
	"errors"
	"fmt"
	"strings"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/credentials"
)

// service is the prefix of ZooKeeper's service principals. The host name follows it.
const service = "zookeeper/"

// TicketFor returns a ticket for the server on host, using the credential cache that kinit wrote.
// cache is a path with an optional FILE: prefix, and configuration is the krb5.conf that locates
// the KDC, or a list as in KRB5_CONFIG.
func TicketFor(host, cache, configuration string) (_ Ticket, err error) {
	defer contain(&err, errors.New("the credential cache or the KDC's response is malformed: run kinit"))
	cache = strings.TrimPrefix(cache, "FILE:")
	c, err := loadCache(cache)
	if err != nil {
		return Ticket{}, fmt.Errorf("cannot read a ticket from %s: run kinit with KRB5CCNAME=FILE:%s: %w", cache, cache, err)
	}
	settings, err := loadConfigList(configuration)
	if err != nil {
		return Ticket{}, fmt.Errorf("cannot read the Kerberos configuration: %w", err)
	}
	user, err := client.NewFromCCache(c, settings, client.DisablePAFXFAST(true))
	if err != nil {
		return Ticket{}, fmt.Errorf("%s: %w: run kinit", cache, err)
	}
	defer user.Destroy()
	t := Ticket{Name: c.GetClientPrincipalName(), Realm: c.GetClientRealm()}
	t.Ticket, t.Session, err = user.GetServiceTicket(service + host)
	if err != nil {
		return Ticket{}, fmt.Errorf("no ticket for %s%s: %w", service, host, err)
	}
	return t, nil
}

// loadCache reads a credential cache. The library panics on a corrupt one.
func loadCache(path string) (c *credentials.CCache, err error) {
	defer contain(&err, errors.New("is corrupt"))
	return credentials.LoadCCache(path)
}
