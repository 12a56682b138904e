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

// kerberosLogin is what --auth takes for a login with a ticket.
const kerberosLogin = "kerberos"

// logInWithTicket begins a login with the ticket that kinit has got. The variables are those of other programs with Kerberos.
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
