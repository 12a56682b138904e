package sim

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/internal/study/film"
)

const (
	imageTaken = "ensemble session=60000\nstart all\nleader C\nclient c1 at C\nrun 5ms\nimage A\nc1 create /x 1\n"
	// Only A and C store /y, as 1:4. Then the image meets B.
	imageReturns = "crash B\nc1 create /y 2\nc1 gone\ncrash A C\nrollback A\nstart A B\nrun 2s\n"
)

func TestRollbackWaitsForTheMissingVoter(t *testing.T) {
	transcript, err := Play(imageTaken+"run 6s\n"+imageReturns+`expect not A has 1:3
expect not B established 2
start C
run 2s
expect A shows /y=2
expect A has 2:1 applied
converge`, nil)
	require.NoError(t, err, transcript)
	require.Contains(t, transcript, "A goes back from 1:4 to 1:2\nstart A B")
	require.Contains(t, transcript, "its disk is outdated")
}

// No watermark above the image has been published, which is the limit of the guarantee.
func TestRollbackToARecentImageLosesAWrite(t *testing.T) {
	transcript, err := Play(imageTaken+imageReturns+"expect lost write", nil)
	require.NoError(t, err, transcript)
	require.Contains(t, transcript, "so writes may be lost")
}

func TestImageMistakes(t *testing.T) {
	for script, want := range map[string]string{
		"ensemble\nimage A":                            "no settled data",
		imageTaken + "rollback A":                      "A is running",
		imageTaken + "crash B\nrollback B":             "no image of B",
		imageTaken + "run 5ms\nimage B\nrollback A":    "no image of A",
		imageTaken + "crash A\nrollback A\nrollback A": "no image of A",
	} {
		_, err := Play(script, nil)
		require.ErrorContains(t, err, want, script)
	}
}

func TestImageIsStillAName(t *testing.T) {
	_, err := Play("ensemble\nregion rollback A\nstart all\nleader C\nclient image at A\nimage create /x\nconverge", nil)
	require.NoError(t, err)
}

func TestFilmShowsWatermarksOnlyWithAnImage(t *testing.T) {
	script := imageTaken + "run 6s\ncrash B\nstart B\nrun 1s\n"
	for text, want := range map[string]bool{script: true, strings.Replace(script, "image A\n", "", 1): false} {
		f, err := Film(text, false)
		require.NoError(t, err)
		isTable := func(m film.Message) bool { return m.Label == "SetWatermarks" }
		require.Equal(t, want, slices.ContainsFunc(f.Messages, isTable))
		log := f.Servers[len(f.Servers)-1].Log
		require.Equal(t, "no-op", log[len(log)-1].Text, "B has rejoined its epoch")
	}
}
