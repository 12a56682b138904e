package operator

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	stop         = "systemctl stop quoll"
	start        = "systemctl start --no-block quoll"
	rejoinYes    = "quoll rejoin --yes " + zooCfg
	recoverYes   = "quoll recover --yes " + zooCfg
	allAddresses = "zoo1:2181,zoo2:2181,zoo3:2181"
	secondSite   = "zoo4 to zoo6"
	bothSites    = allAddresses + ",zoo4:2181,zoo5:2181,zoo6:2181"
)

// on runs each line on all of the hosts before the next, and lets the servers settle.
func (s *site) on(hosts string, lines ...string) {
	for _, line := range lines {
		s.follow([]string{"# On " + hosts, line})
	}
	time.Sleep(10 * time.Second)
}

func (s *site) list(hosts, voters string) {
	var lines []string
	for _, v := range s.named(voters) {
		lines = append(lines, v.serverLine())
	}
	s.follow(append([]string{"# zoo.cfg on " + hosts}, lines...))
}

func (s *site) doctorSays(servers string, texts ...string) {
	said, healthy := s.hosts[0].quoll("doctor", servers)
	require.False(s.t, healthy)
	for _, text := range texts {
		require.Contains(s.t, said, text)
	}
}

const reportsConflict = "history conflict: this server keeps its data but serves no clients"

func (s *site) stayOut(hosts string) {
	s.keepDataWithoutServing(hosts)
	for _, h := range s.named(hosts) {
		require.Contains(s.t, h.process.said(), reportsConflict)
	}
}

func (s *site) keepDataWithoutServing(hosts string) {
	for _, h := range s.named(hosts) {
		require.False(s.t, h.serving(), h.name)
		require.NoDirExists(s.t, h.path(dataDir+"/quarantine"))
	}
}

// files returns the contents of the data directories.
func (s *site) files() map[string]string {
	all := map[string]string{}
	names, _ := filepath.Glob(s.root + "/*" + dataDir + "/*")
	for _, name := range names {
		text, _ := os.ReadFile(name) // a directory counts by its name
		all[name] = string(text)
	}
	return all
}

func (s *site) corruptLog(h *host) {
	const segment = dataDir + "/log.0000000001"
	last := s.acked[len(s.acked)-1]
	h.write(segment, strings.Replace(h.read(segment), last, strings.ToUpper(last), 1))
}

// displace has zoo2 and zoo3 bootstrap without their volumes.
func displace(s *site) {
	threeUnguarded(s)
	s.on(three, stop)
	for _, h := range s.named("zoo2, zoo3") {
		h.unmount(dataDir)
	}
	s.on("zoo2, zoo3", start)
	s.on("zoo1", start)
	s.stayOut("zoo1")
}

// recoverFirst recovers zoo1 alone, and then gives it the full list.
func recoverFirst(s *site) {
	s.list("zoo1", "zoo1")
	s.on("zoo1", stop, recoverYes, start)
	s.list("zoo1", three)
	s.on("zoo1", stop, start)
}

func supersede(s *site) {
	s.running(three, "", "standaloneEnabled=false")
	s.on(three, stop)
	recoverFirst(s)
	s.on("zoo2, zoo3", start)
	s.stayOut("zoo2, zoo3")
}

func recoverSecondSite(s *site) {
	s.list(secondSite, secondSite)
	s.on(secondSite, stop)
	s.on(secondSite, recoverYes, start)
	require.NoError(s.t, s.hosts[3].create("second"))
}

func failOver(s *site) {
	s.running(three, secondSite)
	s.on(three, stop)
	recoverSecondSite(s)
}

func undoFailover(s *site) {
	s.on(secondSite, stop)
	for _, h := range s.named(secondSite) {
		h.write(zooCfg, strings.ReplaceAll(s.hosts[0].read(zooCfg), s.hosts[0].path(""), h.path("")))
	}
	s.on(secondSite, rejoinYes, start)
}

func betweenSites(s *site, do func(a, b string)) {
	for _, a := range s.named(three) {
		for _, b := range s.named(secondSite) {
			do(a.name, b.name)
		}
	}
}

// rollBack has zoo1 and zoo2 continue from older disks, which miss the given number of epochs.
// Only the writes that zoo3 has count as acknowledged.
func rollBack(s *site, epochs int) {
	threeRunning(s)
	s.on(three, stop)
	for _, h := range s.named("zoo1, zoo2") {
		s.copyDir(h.path(dataDir+".volume"), h.path(dataDir))
	}
	for range epochs {
		s.on(three, start)
		s.write()
		s.on(three, stop)
	}
	for _, h := range s.named("zoo1, zoo2") {
		h.mount(dataDir)
	}
	s.on("zoo1, zoo2", start)
	require.NoError(s.t, s.hosts[0].create("diverged"))
}

func (s *site) doctorSeesTwoSides() {
	s.doctorSays(allAddresses, "Each side may have", "back up both sides",
		"loses the writes that only the other side has")
	said, _ := s.hosts[0].quoll("doctor", allAddresses)
	require.NotContains(s.t, said, "most recent data")
}

// After each of these, zoo1 to zoo3 serve with every write.
var conflicts = map[string]func(*site){
	"the volumes come back one at a time": func(s *site) {
		displace(s)
		s.doctorSays(allAddresses, "zoo1:2181: has a history conflict", "began with empty disks")
		require.Contains(s.t, s.hosts[1].process.said()+s.hosts[2].process.said(), "hold another history and stay out")
		for _, h := range s.named("zoo2, zoo3") {
			h.stop()
			h.mount(dataDir)
			s.on(h.name, start)
		}
	},
	"empty servers do not evict a corrupt log": func(s *site) {
		displace(s)
		s.on("zoo1", stop)
		s.corruptLog(s.hosts[0])
		s.on("zoo1", start)
		s.stayOut("zoo1")
		s.on("zoo1", stop, rejoinYes, start)
		s.acked = nil
	},
	"the recovered history is chosen": func(s *site) {
		supersede(s)
		s.write()
		s.doctorSays(allAddresses, "zoo2:2181: has a history conflict", "was recovered from")
		s.on("zoo1", stop)
		s.stayOut("zoo2, zoo3")
		s.on("zoo1", start)
		s.on("zoo2, zoo3", stop, rejoinYes, start)
	},
	"the superseded history is chosen": func(s *site) {
		supersede(s)
		s.on("zoo1", stop, rejoinYes, start)
	},
	"an ensemble that kept serving ignores a recovery": func(s *site) {
		s.running(three, "", "standaloneEnabled=false")
		s.list("zoo1", "zoo1")
		s.on("zoo1", stop, recoverYes, start)
		s.on("zoo2, zoo3", stop, start)
		require.NoError(s.t, s.hosts[1].create("kept"))
		s.acked = append(s.acked, "kept")
		s.on("zoo1", stop)
		said, ok := s.hosts[0].quoll("rejoin", "--yes", s.hosts[0].path(zooCfg))
		require.False(s.t, ok)
		require.Contains(s.t, said, "names no other voter")
		s.list("zoo1", three)
		s.on("zoo1", rejoinYes, start)
	},
	"the server that was not rolled back stays out": func(s *site) {
		rollBack(s, 1)
		s.on("zoo3", start)
		s.doctorSeesTwoSides()
		s.stayOut("zoo3")
		backup := filepath.Join(s.root, "backup")
		said, ok := s.hosts[2].quoll("backup", s.hosts[2].path(zooCfg), backup)
		require.True(s.t, ok, said)
		s.on(three, stop)
		for _, h := range s.named(three) {
			said, ok = h.quoll("restore", "--aside", backup, h.path(zooCfg))
			require.True(s.t, ok, said)
		}
		s.on(three, start)
	},
	"the rolled-back servers stay out": func(s *site) {
		rollBack(s, 2)
		require.NoError(s.t, s.hosts[0].create("beyond")) // a zxid that zoo3 does not have
		s.on("zoo3", start)
		s.doctorSeesTwoSides()
		// A server that promises an epoch before it hears that it is outdated learns of its conflict only
		// from a sync, and none starts once the other has withdrawn. Either can be that server.
		require.Contains(s.t, s.hosts[0].process.said()+s.hosts[1].process.said(), reportsConflict)
		s.keepDataWithoutServing("zoo1, zoo2")
		s.on("zoo1, zoo2", stop, rejoinYes, start)
	},
	"two diverged servers do not use up epochs": func(s *site) {
		rollBack(s, 2)
		s.on("zoo1, zoo2", stop)
		s.on("zoo1, zoo3", start)
		require.NotContains(s.t, s.hosts[0].process.said(), "epoch=15 ")
		s.on("zoo2", start)
		time.Sleep(time.Minute)
		s.doctorSeesTwoSides()
		s.on("zoo3", stop, rejoinYes, start)
		s.acked = []string{"diverged"}
	},
	"a new disk cannot vote yet": func(s *site) {
		threeRunning(s)
		s.on(three, stop)
		h := s.hosts[2]
		h.unmount(dataDir)
		s.on("zoo3", start)
		require.Contains(s.t, h.process.said(), "a first start needs all voters", "this could be one")
		s.on("zoo2", start)
		require.Contains(s.t, h.process.said(), "servers [3] cannot vote until")
		s.doctorSays(allAddresses, "[1] cannot be reached, and zoo3:2181 cannot vote until", "if it exits")
		s.on("zoo1", start)
	},
	"a new disk lists only itself": func(s *site) {
		s.running(three, "", "standaloneEnabled=false")
		s.on("zoo1", stop)
		s.hosts[0].unmount(dataDir)
		s.list("zoo1", "zoo1")
		s.on("zoo1", start)
		s.doctorSays(allAddresses, "its voters are [1], but the ensemble's are [1 2 3]")
		s.list("zoo1", three)
		s.on("zoo1", stop, start)
	},
	"observers split off": func(s *site) {
		s.running(three, secondSite)
		s.list(secondSite, secondSite)
		s.on(secondSite, stop, start)
		s.stayOut(secondSite)
		require.Error(s.t, s.hosts[3].create("drill"))
		s.doctorSays("zoo4:2181,zoo5:2181,zoo6:2181", "names none of them", "quoll recover")
		s.on(secondSite, stop)
	},
	"a drill on observers does not disturb an ensemble that kept serving": func(s *site) {
		s.running(three, secondSite)
		elections := func() int { return strings.Count(s.hosts[0].process.said(), "role=Looking") }
		before := elections()
		recoverSecondSite(s)
		require.Equal(s.t, before, elections())
		s.doctorSays(bothSites, "two histories", "recovered from", "quoll rejoin")
		s.on(three, stop)
		s.on(three, start)
	},
	"the first site returns, and the recovery is undone": func(s *site) {
		failOver(s)
		s.on("zoo1", start)
		s.on("zoo2, zoo3", start)
		s.stayOut(three)
		s.doctorSays(bothSites, "zoo1:2181: has a history conflict", "was recovered from", "quoll rejoin")
		undoFailover(s)
	},
	"the first site elects a leader before it hears of the recovery": func(s *site) {
		failOver(s)
		betweenSites(s, s.net.Partition)
		s.follow([]string{"# On " + three, start})
		require.True(s.t, await(2*time.Second, s.hosts[0].serving))
		betweenSites(s, s.net.Heal)
		time.Sleep(10 * time.Second)
		s.stayOut(three)
		undoFailover(s)
	},
	"the first site has served for long when it hears of the recovery": func(s *site) {
		failOver(s)
		betweenSites(s, s.net.Partition)
		s.on(three, start)
		betweenSites(s, s.net.Heal)
		time.Sleep(20 * time.Second)
		require.Contains(s.t, s.hosts[0].process.said()+s.hosts[1].process.said()+s.hosts[2].process.said(),
			"hold another history")
		s.doctorSays(bothSites, "two histories", "quoll rejoin")
	},
	"the voters move to the observers' list": func(s *site) {
		s.running("zoo4 to zoo6", three)
		s.list("zoo1 to zoo6", three)
		s.on(three, stop, start)
		s.on("zoo4 to zoo6", "systemctl restart quoll")
		s.on("zoo4 to zoo6", stop)
	},
	"a start without a leader changes no file": func(s *site) {
		threeRunning(s)
		s.on(three, stop)
		s.corruptLog(s.hosts[0])
		s.hosts[1].unmount(dataDir)
		s.copyDir(s.hosts[1].path(dataDir), s.hosts[2].path(dataDir))
		s.hosts[1].writeID()
		before := s.files()
		s.on("zoo1, zoo2", start)
		s.doctorSays(allAddresses, "belongs to another server", "most recent data is on zoo2:2181", "correct myid")
		s.on("zoo1, zoo2", stop)
		require.Equal(s.t, before, s.files())
		s.hosts[1].mount(dataDir)
		s.on(three, start)
		require.DirExists(s.t, s.hosts[0].path(dataDir+"/quarantine"))
	},
	"recover uses abandoned data only on request": func(s *site) {
		threeRunning(s)
		s.on(three, stop)
		h := s.hosts[0]
		said, _ := h.quoll("rejoin", "--yes", h.path(zooCfg))
		require.Contains(s.t, said, "start an empty ensemble")
		s.on("zoo2, zoo3", rejoinYes)
		said, _ = h.quoll("recover", "--dry-run", h.path(zooCfg))
		require.Regexp(s.t, `no readable data\n.*not used.*\n.*/0001-\w+-abandoned-\w{9,}-0x1\w+\n`, said)
		s.on(three, recoverYes+" --from "+dataDir+"/quarantine", start)
	},
}

func TestConflicts(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a campaign")
	}
	for name, story := range conflicts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inLab(t, func(l *lab) {
				l.quickParser = true
				s := &site{lab: l}
				story(s)
				s.expect(three)
			})
		})
	}
}
