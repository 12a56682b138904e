package sim

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quoll/jepsen/internal/checklist"
)

// SelectChecks evaluates a list of check names from left to right, and returns a value for
// Plan.Checks. "all" adds every check, and a name with a leading minus removes one. A list that
// starts with a removal starts from base. As in a Plan, nil stands for all checks.
func SelectChecks(base, list []string) ([]string, error) {
	if len(list) == 0 {
		return base, nil
	}
	all := Checks()
	if base == nil {
		base = all
	}

	selected, unknown := checklist.Apply(all, base, list)
	if len(unknown) > 0 {
		return nil, fmt.Errorf("unknown check %q; the checks are all %s", unknown[0], strings.Join(all, " "))
	}
	for _, fatal := range []string{panicked, Hang} {
		if slices.ContainsFunc(list, func(item string) bool { return strings.EqualFold(item, "-"+fatal) }) {
			return nil, fmt.Errorf("%s cannot be turned off, because a run cannot continue after one", fatal)
		}
	}

	switch len(selected) {
	case 0:
		return nil, errors.New("the list selects no check")
	case len(all):
		return nil, nil
	}
	return selected, nil
}

// selects reports whether a value of Plan.Checks includes a check.
func selects(checks []string, name string) bool {
	return checks == nil || slices.Contains(checks, name)
}

// SetChecks returns the script with a list like that of SelectChecks applied to its ensemble or plan
// statement. The script then replays in the same way wherever it is saved.
func SetChecks(script string, list []string) (string, error) {
	if len(list) == 0 {
		return script, nil
	}
	lines := strings.Split(script, "\n")
	for i, line := range lines {
		code := uncommented(line)
		var changed string
		switch words := strings.Fields(code); {
		case len(words) > 0 && words[0] == "ensemble":
			changed = ensembleWithChecks(words, list)
		case len(words) > 0 && words[0] == "plan":
			plan, err := planWithChecks(strings.TrimPrefix(code, "plan"), list)
			if err != nil {
				return "", lineError(i+1, code, err)
			}
			changed = "plan " + plan
		default:
			continue
		}
		lines[i] = strings.Replace(line, code, changed, 1)
		return strings.Join(lines, "\n"), nil
	}
	return "", errors.New("the scenario declares no ensemble")
}

// ensembleWithChecks returns an ensemble statement with list in its checks option. The option's
// earlier value remains if the list starts with a removal.
func ensembleWithChecks(words, list []string) string {
	value := strings.Join(list, ",")
	i := slices.IndexFunc(words, func(word string) bool { return strings.HasPrefix(word, "checks=") })
	switch {
	case i < 0:
		words = append(words, "checks="+value)
	case strings.HasPrefix(value, "-"):
		words[i] += "," + value
	default:
		words[i] = "checks=" + value
	}
	return strings.Join(words, " ")
}

// planWithChecks applies list to a plan in JSON, and returns that on one line.
func planWithChecks(text string, list []string) (string, error) {
	plan, err := ReadPlan(strings.NewReader(text))
	if err != nil {
		return "", err
	}
	plan.Checks, err = SelectChecks(plan.Checks, list)
	if err != nil {
		return "", err
	}
	line, err := json.Marshal(&plan)
	return string(line), err
}
