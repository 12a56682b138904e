package doctor

import (
	"fmt"
	"slices"
	"strings"

	"quoll/transport/fourletter"
)

// sharedSettings are those that conf shows and that should be the same on all servers.
var sharedSettings = []string{"tickTime", "initLimit", "syncLimit", "minSessionTimeout", "maxSessionTimeout", membership}

// difference is a setting in which a server differs from the majority.
type difference struct{ key, text string }

// settings finds servers whose configuration is not that of the others.
func settings(servers []Server) (all []Finding) {
	members := with(servers, func(s *Server) bool { return s.Mode != "standalone" })
	// The settings hash is comparable only between servers of the same version.
	hashed := with(members, func(s *Server) bool { return s.Numbers["settings_hash"] != 0 && s.Version == servers[0].Version })
	hashes := make([]string, len(hashed))
	for i := range hashed {
		hashes[i] = fmt.Sprint(hashed[i].Numbers["settings_hash"])
	}
	_, odd := alike(hashes)

	found := confDifferences(members)
	if len(odd) > 0 {
		addDiagDifferences(found, hashed)
	}
	for i := range members {
		var texts []string
		for _, d := range found[members[i].Name] {
			texts = append(texts, d.text)
		}
		if len(texts) > 0 {
			all = append(all, differs(members[i].Name, strings.Join(texts, "; ")))
		}
	}
	if len(all) > 0 {
		return all
	}
	for _, i := range odd {
		f := differs(hashed[i].Name, "its zoo.cfg differs in a setting that all servers should share")
		f.Remedy += " The servers did not report which one, so compare the files."
		all = append(all, f)
	}
	return all
}

// confDifferences compares the replies to conf, and returns the differences by server name.
func confDifferences(members []Server) map[string][]difference {
	found := map[string][]difference{}
	reporting := with(members, func(s *Server) bool { return s.Settings != nil })
	for _, key := range sharedSettings {
		values := make([]string, len(reporting))
		for i := range reporting {
			values[i] = reporting[i].Settings[key]
		}
		usual, others := alike(values)
		for _, i := range others {
			text := fmt.Sprintf("%s=%s, others have %s", key, values[i], usual)
			if key == membership {
				text = "different server.N lines"
			}
			found[reporting[i].Name] = append(found[reporting[i].Name], difference{key, text})
		}
	}
	return found
}

// addDiagDifferences adds those in the replies to diag, unless conf has shown them for some server.
func addDiagDifferences(found map[string][]difference, members []Server) {
	reporting := with(members, func(s *Server) bool { return diagnosed(s) && len(s.Diagnosis.Settings) > 0 })
	if len(reporting) == 0 {
		return
	}
	shown := func(s Server, key string) bool {
		return slices.ContainsFunc(found[s.Name], func(d difference) bool { return d.key == key })
	}
	for _, first := range reporting[0].Diagnosis.Settings {
		key := first.Key
		if slices.ContainsFunc(members, func(s Server) bool { return shown(s, key) }) {
			continue
		}
		hashes, values := make([]string, len(reporting)), map[string]string{}
		for i := range reporting {
			s := settingOf(&reporting[i], key)
			hashes[i] = fmt.Sprint(s.Hash)
			values[hashes[i]] = max(values[hashes[i]], s.Value) // only some servers may show it
		}
		usual, others := alike(hashes)
		for _, i := range others {
			text := "another value of " + key
			if own := settingOf(&reporting[i], key).Value; own != "" && values[usual] != "" {
				text = fmt.Sprintf("%s=%s, others have %s", key, own, values[usual])
			}
			found[reporting[i].Name] = append(found[reporting[i].Name], difference{key, text})
		}
	}
}

func settingOf(s *Server, key string) fourletter.Setting {
	for _, setting := range s.Diagnosis.Settings {
		if setting.Key == key {
			return setting
		}
	}
	return fourletter.Setting{}
}

func differs(server, fact string) Finding {
	return Finding{
		SettingsDiffer, server, "has different settings: " + fact, "Behavior then depends on which server a client connects to, or on which one leads.",
		"put the same values in zoo.cfg on all servers, and restart the changed ones one at a time.",
	}
}
