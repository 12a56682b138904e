package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
)

// stressPackage in Mutant.Tests stands for its standalone rounds, which must hang the server within
// stressTime.
const (
	stressPackage = "./internal/dev/stress"
	stressTime    = "10m"
)

var stressHang = regexp.MustCompile(`seed \d+ failed .*the server hangs.*`)

// stress runs those rounds on a mutant. Any failure other than a hang is an error.
func (h *hunt) stress(ctx context.Context, v *verdict, overlay string) error {
	campaign := exec.CommandContext(ctx, "go", "run", "-pgo=off", stressPackage, "-seed", strconv.FormatUint(h.from, 10),
		"-kind", "standalone", "-for", stressTime, "-overlay", overlay, "-out", filepath.Join(h.dir, v.ID, "stress"))
	campaign.Dir = h.root
	out, err := campaign.CombinedOutput()
	switch hang := stressHang.Find(out); {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil:
		return nil
	case hang != nil:
		v.how, v.found = "tests", finding{Check: "a hang in the stress test", Text: string(hang)}
		return nil
	default:
		return fmt.Errorf("go run %s: %w\n%s", stressPackage, err, out)
	}
}
