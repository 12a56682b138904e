package ops

import (
	"strings"

	"quoll/transport/peers"
	"quoll/zab/membership"
)

// compareList returns fourletter.Diagnosis.ServerList for a configured list and the text of the
// membership, or "" if there is no membership yet.
func compareList(configured *membership.List, text []byte) string {
	current, err := membership.Parse(text)
	if err != nil || len(current.Servers) == 0 {
		return ""
	}
	ours, ourErr := configured.Ensemble()
	theirs, theirErr := current.Ensemble()
	if ourErr != nil || theirErr != nil || ours.Digest() != theirs.Digest() {
		return peers.ListDiffers
	}

	port := func(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }
	result := peers.ListMatches
	for _, own := range configured.Servers {
		member := current.Server(own.ID)
		// Many files have a wildcard, or a client address, only in their own server's line.
		otherClient := member != nil && own.Client != member.Client && own.Client != "" && member.Client != ""
		switch {
		case member == nil, otherClient && port(own.Client) != port(member.Client):
			return peers.ListDiffers
		case otherClient, own.Address != member.Address && !own.Anywhere() && !member.Anywhere():
			result = peers.ListHasOtherAddresses
		}
	}
	return result
}
