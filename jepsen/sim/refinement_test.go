package sim

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/model"
	"quoll/zab"
)

// breakModel gives a world a model that knows none of its servers, and so panics at their first step.
func breakModel(t *testing.T, w *World) {
	t.Helper()
	strangers, err := zab.NewEnsemble(zab.EnsembleConfig{Voters: []zab.ServerID{99}})
	require.NoError(t, err)
	w.paper = model.NewZab(strangers)
}

// playAltered plays a script that begins with its ensemble, and alters the world after that line.
func playAltered(t *testing.T, text string, alter func(*World)) error {
	t.Helper()
	sc, err := readScript(text)
	require.NoError(t, err)
	p := newScenario(nil)
	p.prepare(sc)
	require.NoError(t, p.perform(sc.lines[0]))
	alter(p.w)
	sc.lines, sc.numbers = sc.lines[1:], sc.numbers[1:]
	_, err = sc.play(p, 0)
	return err
}

func TestModelPanicIsBlamedOnTheModel(t *testing.T) {
	seeded := newWorld(Draw(1, Limits{}), nil)
	breakModel(t, seeded)
	seeded.run()
	found := []*Violation{seeded.violation}
	for _, script := range []string{wrote, wrote + "expect not violated"} { // the second is filmed
		var v *Violation
		require.ErrorAs(t, playAltered(t, script, func(w *World) { breakModel(t, w) }), &v)
		found = append(found, v)
	}

	for _, v := range found {
		require.Equal(t, "REFINE", v.Check)
		require.Zero(t, v.Server)
		require.Regexp(t, `(?s)^The model .* panicked.*--checks=-REFINE.*jepsen/model\.\(\*Zab\)`, v.Describe())
	}
}

// The steps that follow a refusal within the same turn would find the model inconsistent.
func TestModelStopsAfterARefusal(t *testing.T) {
	w := newWorld(Draw(1, Limits{}), nil)
	w.refine(1, func(*model.Zab) error { return errors.New("refused") })
	w.withModel(func(*model.Zab) { t.Error("the model was used again") })
	require.EqualError(t, w.violation, "REFINE: refused")
	require.Equal(t, 1, w.violation.Server)
}

func TestPanicNamesWhoseCodeFailed(t *testing.T) {
	for want, alter := range map[string]func(*World){
		checkPanicked: func(w *World) {
			w.checker.Members = func([]byte) *zab.Ensemble { panic("in the checker") }
		},
		checkDescriptions[panicked]: func(w *World) {
			w.after(1000, func() { (*zab.Peer)(nil).Lead(nil) })
		},
	} {
		var v *Violation
		require.ErrorAs(t, playAltered(t, wrote, alter), &v)
		require.Equal(t, panicked, v.Check)
		require.Equal(t, want, v.Explanation)
	}
}
