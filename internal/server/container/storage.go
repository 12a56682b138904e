package container

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quoll/log/datafiles"
)

// zooKeeperFiles is the directory of ZooKeeper's data, or the link that seals it.
const zooKeeperFiles = "version-2"

// place is where an image keeps a server's data.
type place struct {
	data, log string
	volume    string // the mount point of a foreign place, if it has one
	wanted    bool   // a variable of its image is set
	named     bool   // a foreign setting names the data directory
}

// storage is what the directories of a container hold, and how long they last.
type storage struct {
	*Host
	mounts mounts
}

func (s *storage) hasFile(dir string, kinds ...string) bool {
	return slices.ContainsFunc(s.list(dir), func(name string) bool {
		kind, number, _ := strings.Cut(name, ".")
		return number != "" && slices.Contains(kinds, kind)
	})
}

// holdsZooKeeper reports whether dir has ZooKeeper's files, not counting sealed ones.
func (s *storage) holdsZooKeeper(dir string) bool { return len(s.list(dir+"/"+zooKeeperFiles)) > 0 }

// holdsQuoll reports whether dir has, or has had, Quoll's files.
func (s *storage) holdsQuoll(dir string) bool {
	return s.hasFile(dir, "log", "snapshot", "seed") || slices.ContainsFunc(s.list(dir), func(name string) bool {
		return name == datafiles.Directories || name == datafiles.Migration
	})
}

func (s *storage) holds(dir string) bool { return s.holdsQuoll(dir) || s.holdsZooKeeper(dir) }

func (s *storage) ranZooKeeper(dir string) bool { return slices.Contains(s.list(dir), zooKeeperFiles) }

func (s *storage) used(dir string) bool { return s.holdsQuoll(dir) || s.ranZooKeeper(dir) }

func (s *storage) outlasts(a, b string) bool {
	return s.mounts.of(a).lifetime > s.mounts.of(b).lifetime
}

// foreignPlaces returns the places of the other images, the wanted ones first.
func (t *translation) foreignPlaces(s *storage) []place {
	var all []place
	add := func(p place, root string) {
		for _, dir := range []string{p.log, p.data} {
			if m := s.mounts.of(dir); m.point != "" && within(m.point, root) {
				p.volume = m.point
			}
		}
		if !slices.ContainsFunc(all, func(other place) bool { return s.same(other.data, p.data) }) {
			all = append(all, p)
		}
	}
	data := cmp.Or(t.settings.get("dataDir").value, "/bitnami/zookeeper/data")
	bitnami := place{data: data, log: cmp.Or(t.settings.get("dataLogDir").value, data), wanted: t.bitnami}
	bitnami.named = t.settings.has("dataDir")
	// The image's own ZOO_DATA_LOG_DIR=/datalog hides that the user has set the same.
	if s.ranZooKeeper(data) && s.ranZooKeeper(defaultLogDir) && !s.used(defaultDataDir) {
		bitnami.log = defaultLogDir
	}
	add(bitnami, "/bitnami")
	add(place{data: "/var/lib/zookeeper/data", log: "/var/lib/zookeeper/log", wanted: t.confluent}, "/var/lib/zookeeper")
	// Confluent's image has no such variable, but its users often mount a volume there.
	if dir := t.env.get("ZOOKEEPER_DATA_DIR"); dir != "" {
		add(place{data: dir, log: cmp.Or(t.env.get("ZOOKEEPER_DATA_LOG_DIR"), dir), wanted: true}, "")
	}
	return slices.Concat(
		slices.DeleteFunc(slices.Clone(all), func(p place) bool { return !p.wanted }),
		slices.DeleteFunc(all, func(p place) bool { return p.wanted }))
}

// choosePlace returns the directories for a generated zoo.cfg.
func (t *translation) choosePlace(s *storage, o *official, foreign []place) place {
	p := place{data: cmp.Or(o.get("dataDir").value, defaultDataDir), log: defaultLogDir}
	if o.get("dataDir").key == "" {
		p = t.choose(s, p, foreign)
	}
	if log := o.get("dataLogDir"); log.key != "" {
		p.log = log.value
		return p
	}
	// Neither half of the data is of use without the other, so both go where they last longer.
	switch {
	case p.named && t.settings.has("dataLogDir"): // both directories were chosen explicitly
	case !s.used(p.log) && (s.hasFile(p.data, "log") || s.outlasts(p.data, p.log)):
		p.log = p.data
	case p.volume != "" && !s.used(p.data) && s.outlasts(p.log, p.data):
		p.data = p.log
	}
	return p
}

// choose prefers the place that holds data, and then the one that the deployment has a volume for.
func (t *translation) choose(s *storage, own place, foreign []place) place {
	var holders, empty []place
	for _, p := range foreign {
		switch {
		case s.same(p.data, own.data):
			if !s.used(own.log) {
				own.log = p.log
			}
		case s.holds(p.data) || s.holds(p.log):
			holders = append(holders, p)
		default:
			empty = append(empty, p)
		}
	}
	sharedLog := slices.ContainsFunc(holders, func(p place) bool { return s.same(p.log, own.log) })
	if s.holds(own.data) || (s.holds(own.log) && !sharedLog) {
		holders = append([]place{own}, holders...)
	}

	if len(holders) > 1 {
		t.refuse("both %s and %s hold data: unmount the one that is out of date, "+
			`or name the other in ZOO_CFG_EXTRA, such as "dataDir=%s dataLogDir=%s"`,
			holders[0], holders[1], holders[0].data, holders[0].log)
	}
	if len(holders) > 0 {
		return holders[0]
	}

	ownVolume := s.mounts.of(own.data).lifetime == mountedVolume
	for _, p := range empty {
		usable := s.Writable(p.data) || s.Writable(p.log)
		switch {
		case p.named: // chosen explicitly
		case p.volume == "":
			continue
		case p.wanted && (usable || !ownVolume || s.hidden(p.data)):
			// Chosen by its image's variables.
		case !usable || ownVolume:
			continue
		}
		return p
	}
	return own
}

func (p place) String() string {
	if p.log == p.data {
		return p.data
	}
	return fmt.Sprintf("%s (with %s)", p.data, p.log)
}

// checkUnused names each foreign volume or directory that does not get the data. It refuses a new
// server in a parent of ZooKeeper's directory: Bitnami's image overwrites ZOO_DATA_DIR, so a wrong
// value goes unnoticed there.
func (t *translation) checkUnused(s *storage, used place, foreign []place) {
	isNew := !s.holds(used.data) && !s.holdsQuoll(used.log)
	unused := func(dir string) bool { return s.holds(dir) && !s.same(dir, used.log) }
	for _, p := range foreign {
		onVolume := p.volume != "" && s.mounts.of(used.data).point == p.volume
		switch {
		case s.same(p.data, used.data) || s.same(p.log, used.data) || (p.volume == "" && !p.named):
			// It is in use, or neither mounted nor named.
		case isNew && within(p.data, absolute(used.data)) && s.holdsZooKeeper(p.data):
			t.refuse("%s holds ZooKeeper's data, but this server would start with an empty tree in %s: "+
				"set ZOO_DATA_DIR or dataDir to %[1]s or, to start empty, move that data away", p.data, used.data)
		case unused(p.data) || unused(p.log) || (onVolume && s.hidden(p.data)):
			t.warn("the data in %s is not used, because the configuration names %s", p, used)
		case onVolume: // the volume gets the data, in another directory
		case used.data != defaultDataDir || !s.holdsQuoll(used.data):
			t.warn("%s is not used: the data is kept in %s", cmp.Or(p.volume, p.data), used)
		default:
			move := fmt.Sprintf("mv %s/* %s/", used.data, p.data)
			if used.log != used.data {
				move = fmt.Sprintf("mv %s/* %s/ && %s", used.log, p.log, move)
			}
			t.warn("%s is not used, because the data is already in %s, which is lost with the container unless it is a "+
				"named volume. To move it, stop the container, run the following, and recreate the container: "+
				"docker run --rm --volumes-from CONTAINER IMAGE sh -c 'mkdir -p %s %s && %s'",
				cmp.Or(p.volume, p.data), used, p.data, p.log, move)
		}
	}

	if dir := t.env.get("ZOOKEEPER_DATA_DIR"); dir != "" && s.mounts.of(dir).point == "" && !s.same(dir, used.data) {
		t.warn("ZOOKEEPER_DATA_DIR is ignored, as in Confluent's image: "+
			"the data is kept in %s; ZOO_DATA_DIR sets that", used)
	}
}
