package peers

import "context"

// The values of fourletter.Diagnosis.ServerList.
const (
	ListMatches           = "matches"
	ListHasOtherAddresses = "other addresses"
	ListDiffers           = "differs"
)

type addressKey struct{}

// WithAddress tells transport.Logins.LogIn which of a server's addresses is about to be dialed,
// since a Kerberos principal depends on the host.
func WithAddress(ctx context.Context, address string) context.Context {
	return context.WithValue(ctx, addressKey{}, address)
}

// Address returns the host:port given to WithAddress, or "".
func Address(ctx context.Context) string {
	address, _ := ctx.Value(addressKey{}).(string)
	return address
}
