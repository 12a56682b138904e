package cli

import (
	"cmp"
	"fmt"
	"net"
	"os"

	"quoll/kerberos"
	"quoll/sasl"
	"quoll/transport/client"
)

// kerberosLogin is the --auth value that selects Kerberos authentication.
const kerberosLogin = "kerberos"

// logInWithTicket starts authentication with the ticket that kinit obtained. It honors the standard
// Kerberos environment variables.
func logInWithTicket(server string) (login client.Login, first []byte, err error) {
	host, _, err := net.SplitHostPort(server)
	if err != nil {
		return nil, nil, err
	}
	ticket, err := kerberos.TicketFor(host,
		cmp.Or(os.Getenv("KRB5CCNAME"), fmt.Sprintf("/tmp/krb5cc_%d", os.Getuid())), cmp.Or(os.Getenv("KRB5_CONFIG"), sasl.DefaultKerberosFile))
	if err != nil {
		return nil, nil, err
	}
	return kerberos.NewLogin(ticket)
}
