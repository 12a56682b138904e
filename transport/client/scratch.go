package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"path"
	"strconv"
	"strings"
	"time"

	"quoll/transport/wire"
)

// Scratch creates a temporary working znode for a tool, which the caller deletes when done. Its
// name is prefix plus a random suffix. life is the longest time the tool needs it, or 0 for no
// limit. stale lists znodes with the same prefix that have outlived their limit because their tool
// was killed; the caller may delete them.
func (c *Client) Scratch(ctx context.Context, prefix string, life time.Duration) (made string, stale []string, err error) {
	made = prefix + strconv.FormatUint(rand.Uint64(), 36)
	var data []byte
	if life > 0 {
		data = []byte(life.String())
	}
	_, err = c.Create(ctx, made, data, nil, wire.Persistent)
	if err != nil {
		return "", nil, err
	}
	stat, err := c.Exists(ctx, made)
	if err != nil {
		return made, nil, err
	}

	parent, name := path.Split(prefix)
	names, _, err := c.Children(ctx, path.Clean(parent))
	if err != nil {
		return made, nil, err
	}

	for _, other := range names {
		old := parent + other
		if !strings.HasPrefix(other, name) || old == made {
			continue
		}
		data, was, err := c.Data(ctx, old)
		if errors.Is(err, wire.NoNode) || errors.Is(err, wire.NoAuth) {
			continue
		}
		if err != nil {
			return made, nil, err
		}
		// Both times come from the servers, so the clock of this machine does not matter.
		if life, err := time.ParseDuration(string(data)); err == nil && life > 0 && stat.Ctime > was.Ctime+life.Milliseconds() {
			stale = append(stale, old)
		}
	}
	return made, stale, nil
}
