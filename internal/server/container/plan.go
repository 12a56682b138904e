package container

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"quoll/internal/data/startup"
	"quoll/internal/properties"
)

// migrateVariable asks for the conversion of ZooKeeper's files.
const migrateVariable = "QUOLL_MIGRATE"

// Plan is what a container does before its server starts.
type Plan struct {
	// Flags are further JVM flags for quoll serve. None contains white space.
	Flags []string
	// Warnings name what is ignored or overridden.
	Warnings []string

	storage  *storage
	config   string // the path of zoo.cfg
	text     []byte // its content
	generate bool   // it is generated at this start
	dirs     place
	logs     string // ZOO_LOG_DIR
	me       identity
	defines  []string // all system properties of the server
	logins   logins
	demands  []demand
	migrate  string // the value of migrateVariable

	generatedEarlier bool // zoo.cfg exists, and is what the official variables would generate
}

// Decide translates the environment of a container. It changes nothing.
func Decide(h Host) (*Plan, error) {
	mountInfo, _ := h.read("/proc/self/mountinfo") // without it, no directory counts as a volume
	s := &storage{&h, parseMounts(string(mountInfo))}
	t := &translation{host: &h, env: newEnvironment(h.Environ)}

	t.translateBitnami()
	t.translateConfluent()
	t.translateProperties()
	for _, asked := range t.settings {
		t.demandSetting(asked)
	}
	o := t.readOfficial()
	t.yieldTo(o)

	p := &Plan{
		Flags:   t.flags,
		storage: s,
		config:  t.confDir() + "/zoo.cfg",
		logs:    t.env.get("ZOO_LOG_DIR"),
		defines: defines(slices.Concat(t.flags, t.jvmFlags())...),
		logins:  t.logins,
		migrate: t.env.get(migrateVariable),
	}

	foreign := t.foreignPlaces(s)
	var err error
	p.text, err = h.read(p.config)
	p.generate = isAbsent(err) || isRenewable(p.text)
	if p.generate {
		p.dirs = t.choosePlace(s, o, foreign)
		p.me = t.identify(p.dirs.data, o)
		t.checkMembership(p.dirs.data, p.me, o)
		p.text = []byte(strings.Join(t.compose(o, p.dirs, p.me.id), "\n") + "\n")
		if t.bitnami || t.confluent {
			p.text = renewable(p.text)
		}
	} else {
		t.keepConfig(p, o)
	}

	t.checkList(p.generate && o.listsServers().key == "")
	if p.dirs.data != "" {
		t.checkUnused(s, p.dirs, foreign)
	}
	t.checkIgnoredConfigs(p)
	t.leftOver()

	p.Warnings = t.warnings
	p.demands = t.demands
	return p, errors.Join(t.errs...)
}

// parseSettings returns the settings of a zoo.cfg. The server reports its syntax errors.
func parseSettings(text []byte) (all settings) {
	lines, _ := properties.Parse(text)
	for _, line := range lines {
		all.put(setting{key: line.Key, value: line.Value})
	}
	return all
}

// keepConfig completes the plan for a zoo.cfg that exists.
func (t *translation) keepConfig(p *Plan, o *official) {
	file := parseSettings(p.text)
	p.dirs.data = file.get("dataDir").value
	p.dirs.log = cmp.Or(file.get("dataLogDir").value, p.dirs.data)
	var overridden []string
	for _, s := range t.settings {
		kept := file.get(s.key).value
		agrees := kept == s.value || strings.HasPrefix(kept, s.value+";") ||
			(isMembership(s) && file.has("dynamicConfigFile"))
		if s.key != idKey && !agrees && !slices.Contains(overridden, s.variable) {
			overridden = append(overridden, s.variable)
			t.warn("%s does not set %s, because %s exists and is used unchanged", s.variable, s.key, p.config)
		}
	}
	dir := cmp.Or(o.keys.get("dataDir").value, defaultDataDir) // as in the official image
	if t.settings.has(idKey) {
		dir = cmp.Or(p.dirs.data, dir)
	}
	p.me = t.identify(dir, o)
	// Earlier images generated the file without the foreign list, and /conf may be a volume.
	without := parseSettings([]byte(strings.Join(new(translation).compose(o, p.dirs, p.me.id), "\n")))
	p.generatedEarlier = slices.Equal(file, without)
	if list := t.ensembleList(); list != "" && p.generatedEarlier {
		t.refuse("%s lists an ensemble, but %s was generated without it, so this server would run alone: "+
			"remove that file or, to go on alone, %[1]s", list, p.config)
	}
}

// renewableMark is the first line of a zoo.cfg that foreign variables have gone into. As in Confluent's
// image, such a file is generated again at each start, unless someone has edited it.
const renewableMark = "# Generated from the container's environment at each start, unless edited. Checksum %08x\n"

func renewable(text []byte) []byte {
	return append(fmt.Appendf(nil, renewableMark, crc32.ChecksumIEEE(text)), text...)
}

func isRenewable(text []byte) bool {
	_, rest, _ := strings.Cut(string(text), "\n")
	return string(renewable([]byte(rest))) == string(text)
}

// belongsToZooKeeper reports whether the directories hold its data, and no log of Quoll.
func (p *Plan) belongsToZooKeeper() bool {
	s := p.storage
	return (s.holdsZooKeeper(p.dirs.data) || s.holdsZooKeeper(p.dirs.log)) && !s.hasFile(p.dirs.log, "log")
}

// MustConvert reports whether quoll migrate in must run before the server starts.
func (p *Plan) MustConvert() (bool, error) {
	s := p.storage
	zooKeeper := s.holdsZooKeeper(p.dirs.data) || s.holdsZooKeeper(p.dirs.log)
	quoll := s.holdsQuoll(p.dirs.data) || s.holdsQuoll(p.dirs.log)
	switch {
	case p.migrate == "":
		if p.belongsToZooKeeper() {
			p.Warnings = append(p.Warnings,
				fmt.Sprintf("%s holds ZooKeeper's data: to convert it, set %s=in", p.dirs, migrateVariable))
		}
		return false, nil
	case p.migrate != "in":
		return false, fmt.Errorf("%s=%s is not understood: set it to in; "+
			"to move back, run the image's command migrate out", migrateVariable, p.migrate)
	case zooKeeper:
		return true, nil
	case quoll:
		record, err := startup.ReadMigration(s.Disk, p.dirs.data)
		return record != nil && !record.Serves, err // a move was interrupted
	}
	return false, fmt.Errorf("%s=in, but %s holds no data to convert: mount ZooKeeper's volumes as before. To start with an "+
		"empty tree, remove %[1]s; for a member that has lost its disk, run the image's command migrate in --without-data "+
		"while the others serve", migrateVariable, p.dirs)
}
