package config

import (
	"fmt"
	"hash/crc32"
)

// SharedHash returns a checksum of the settings that should be the same on every server of an
// ensemble. It excludes secrets and per-host settings such as directories and ports.
func (c *Config) SharedHash() uint32 {
	var later []byte // these count only if they are set, as in v0.11.0
	if c.DataBudget != 0 {
		later = fmt.Append(later, c.DataBudget)
	}
	if c.NoFastFailover {
		later = append(later, "no fast failover"...)
	}
	if len(c.PreferredLeaders) > 0 {
		later = fmt.Append(later, c.PreferredLeaders)
	}
	if c.KeeperExtensions {
		later = append(later, "Keeper extensions"...)
	}
	return crc32.ChecksumIEEE(fmt.Appendf(later, "%#v", []any{
		c.TickTime, c.InitLimit, c.SyncLimit, c.MinSessionTimeout, c.MaxSessionTimeout, c.MaxBuffer, c.ExtendedTypes, c.EnforceQuota,
		c.ReconfigEnabled, c.SkipACL, c.DigestAlg, c.DigestDisabled, c.RequireAuth,
		c.Login.RemoveHost, c.Login.RemoveRealm, c.Login.NameRules,
		c.LocalSessions, c.LocalSessionsUpgrading,
	}))
}
