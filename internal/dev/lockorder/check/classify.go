package check

import (
	"cmp"
	"fmt"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// testClass is the class of the locks that test files take.
const testClass = "test"

// classify sets the class of every lock, and reports the sites that leave it in doubt.
func (r *Report) classify(root string, records []*record) error {
	var lookups []*lock
	dirs := map[string]bool{}
	for _, rec := range records {
		for _, l := range rec.locks() {
			l.class = evidentClass(l)
			if l.class == "" {
				lookups = append(lookups, l)
				dirs[filepath.Dir(l.caller().File)] = true
			}
		}
	}
	if len(lookups) == 0 {
		return nil
	}
	positions := token.NewFileSet()
	packages, err := loadPackages(positions, root, slices.Sorted(maps.Keys(dirs)))
	if err != nil {
		return err
	}
	r.lookUp(indexSites(positions, packages), lookups)
	return nil
}

// evidentClass returns the class of a lock, or "" if only the source shows it.
func evidentClass(l *lock) string {
	if !l.inPackageSync() {
		return l.Kind
	}
	caller := l.caller()
	if caller.inTest() {
		return cmp.Or(standIns[caller.Function], testClass)
	}
	if caller.inOnceFunc() {
		// Such a function is passed around under many names. The compiler names it after the one
		// that created it, and that name is the same at every call.
		return strings.TrimPrefix(caller.Function, modulePrefix)
	}
	return ""
}

func (r *Report) lookUp(index *siteIndex, locks []*lock) {
	problems, notes := map[string]bool{}, map[string]bool{}
	for _, l := range locks {
		site := l.caller()
		class, doubt := classOf(index.names[position{site.File, site.Line}], site)
		l.class = class
		if doubt == "" {
			continue
		}
		if index.ours[site.File] {
			problems[doubt] = true
			continue
		}
		// Another module's lock stays in the graph, under the best name that it has.
		notes[fmt.Sprintf("%s may have other names, which the check does not know", l.class)] = true
	}
	r.Problems = append(r.Problems, slices.Sorted(maps.Keys(problems))...)
	r.Notes = append(r.Notes, slices.Sorted(maps.Keys(notes))...)
}

// classOf chooses a class for the lock at a site. If other sites may know that lock by another
// name, it also returns a description of the problem.
func classOf(candidates []lockName, site frame) (class, doubt string) {
	bySite := "the lock at " + site.String()
	if len(candidates) == 0 {
		return bySite, fmt.Sprintf("unclassified lock at %s: the line locks no field or variable; "+
			"make it do so, or %s", site, sameSource)
	}
	if len(candidates) > 1 {
		return bySite, fmt.Sprintf("unclassified lock at %s: the line may take several locks; "+
			"give each call a line of its own", site)
	}
	name := candidates[0].name
	if target, known := aliases[name]; known {
		return target, ""
	}
	if candidates[0].indirect {
		return name, fmt.Sprintf("unclassified lock at %s: %s refers to a lock that is declared elsewhere; "+
			"add it to the aliases in %s", site, name, exceptionsFile)
	}
	return name, ""
}
