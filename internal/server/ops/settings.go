package ops

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"strings"

	"quoll/config"
	"quoll/transport/fourletter"
)

// sharedSettings itemizes what config.Config.SharedHash covers, so that doctor can name the keys
// that differ. No password or digest may be added: a checksum would help to guess it.
func sharedSettings(c *config.Config) []fourletter.Setting {
	var all []fourletter.Setting
	add := func(key string, value any) {
		text := fmt.Sprint(value)
		all = append(all, fourletter.Setting{Key: key, Hash: crc32.ChecksumIEEE([]byte(text)), Value: text})
	}

	add("tickTime", c.TickTime.Milliseconds())
	add("initLimit", c.InitLimit)
	add("syncLimit", c.SyncLimit)
	add("minSessionTimeout", max(c.MinSessionTimeout, 0).Milliseconds())
	add("maxSessionTimeout", c.MaxSessionTimeout.Milliseconds())
	add("jute.maxbuffer", c.MaxBuffer)
	add("quoll.dataBudget", budgetText(c.DataBudget))
	add("quoll.fastFailover", !c.NoFastFailover)
	add("quoll.keeperExtensions", c.KeeperExtensions)
	add("quoll.preferredLeaders", cmp.Or(ranksText(c), unset))
	add("extendedTypesEnabled", c.ExtendedTypes)
	add("enforceQuota", c.EnforceQuota)
	add("reconfigEnabled", c.ReconfigEnabled)
	add("localSessionsEnabled", c.LocalSessions)
	add("localSessionsUpgradingEnabled", c.LocalSessionsUpgrading)

	add("skipACL", map[bool]string{true: "yes", false: "no"}[c.SkipACL])
	add("required authentication (enforce.auth.enabled, enforce.auth.schemes, sessionRequireClientSASLAuth)",
		cmp.Or(strings.Join(c.RequireAuth, ","), unset))
	add("DigestAuthenticationProvider.enabled", !c.DigestDisabled)
	add("DigestAuthenticationProvider.digestAlg", c.DigestAlg)
	add("kerberos.removeHostFromPrincipal", c.Login.RemoveHost)
	add("kerberos.removeRealmFromPrincipal", c.Login.RemoveRealm)
	add("security.auth_to_local", c.Login.NameRules)
	all[len(all)-1].Value = "" // the rules name principals and users
	return all
}

const unset = "(none)"

func budgetText(bytes int64) string {
	switch {
	case bytes == 0:
		return unset
	case bytes < 0:
		return "off"
	case bytes%(1<<20) == 0:
		return fmt.Sprintf("%dMiB", bytes>>20)
	default:
		return fmt.Sprint(bytes)
	}
}

// ranksText formats quoll.preferredLeaders as in zoo.cfg.
func ranksText(c *config.Config) string {
	var ranks []string
	for _, equals := range c.PreferredLeaders {
		var ids []string
		for _, id := range equals {
			ids = append(ids, id.String())
		}
		ranks = append(ranks, strings.Join(ids, ":"))
	}
	return strings.Join(ranks, ",")
}
