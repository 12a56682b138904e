package operator

import (
	"testing"
	"time"
)

// mistakes are minimal forms of what the careless operator has found. Each starts with zoo1 to zoo3
// running, and they must all serve with every write afterwards.
var mistakes = map[string]func(*site){
	"a member gets the disk of another ensemble's member": func(s *site) {
		takeDisk(s, "stage4 to stage6")
		s.named("zoo3")[0].start()
	},
	"a member gets the disk of a sole voter": func(s *site) {
		takeDisk(s, "stage4", "standaloneEnabled=false")
		s.named("zoo3")[0].start()
	},
	"a member gets another ensemble's snapshots without their log": func(s *site) {
		takeDisk(s, "stage4 to stage6")
		h := s.named("zoo3")[0]
		s.execute(h, "quoll backup /var/lib/quoll /fast/quoll")
		s.execute(h, "mv /fast/quoll/snapshot.* /var/lib/quoll/")
		s.execute(h, "rm /var/lib/quoll/log.*")
		h.start()
	},
}

// takeDisk stops zoo3 and gives it the disk of the first server of a new ensemble.
func takeDisk(s *site, ensemble string, settings ...string) {
	h, other := s.named("zoo3")[0], &site{lab: s.lab}
	for _, running := range s.named(three) {
		running.stop()
	}
	other.running(ensemble, "", settings...)
	s.copyDir(h.path(dataDir), other.named(ensemble)[0].path(dataDir))
	other.destroy(ensemble)
	h.writeID()
	for _, rest := range s.named("zoo1, zoo2") {
		rest.start()
	}
}

func TestMistakes(t *testing.T) {
	for name, mistake := range mistakes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inLab(t, func(l *lab) {
				s := &site{lab: l}
				threeRunning(s)
				mistake(s)
				s.expect(three)
			})
		})
	}
}

// Replacing disks one at a time does not revive a stale zoo.cfg, not even after restarts. Such a
// list does count towards its own quorum once enough voters have edited theirs.
func TestReplacedDisksDoNotConsent(t *testing.T) {
	t.Parallel()
	inLab(t, func(l *lab) {
		const five = "zoo1 to zoo5"
		s := &site{lab: l}
		s.running(five, "")
		restart := func(hosts, list string) {
			var lines []string
			for _, h := range s.named(list) {
				lines = append(lines, h.serverLine())
			}
			for _, h := range s.named(hosts) {
				h.edit(lines...)
				h.writeID()
				s.systemctl(h, []string{"restart", "quoll"})
			}
			time.Sleep(time.Second) // for a change to begin
		}
		for _, h := range s.named(three) {
			s.destroy(h.name)
			restart(h.name, three)
		}
		restart(three, three)
		s.expect(five)
		restart("zoo3", five)
		restart("zoo3 to zoo5", three)
		s.expect(three)
	})
}
