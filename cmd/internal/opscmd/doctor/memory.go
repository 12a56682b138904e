package doctor

import (
	"fmt"
	"slices"
	"strings"

	"quoll/internal/human"
	"quoll/internal/memory"
)

// budget finds data that is near its budget. All servers have the same data, so one finding is
// enough.
func budget(members []Server) []Finding {
	var used, limit, rejected float64
	var setter string
	for i := range members {
		n := members[i].Numbers
		rejected += n["writes_over_budget_last_hour"]
		if b := n["data_budget_bytes"]; b > 0 && (limit == 0 || members[i].Mode == "leader") {
			used = n["data_bytes"]
			limit = b
			setter = budgetSetter(&members[i])
		}
	}
	if limit == 0 || used < memory.NearBudget*limit {
		return nil
	}
	fact := fmt.Sprintf("the data takes %s, %.0f %% of its budget of %s", human.Bytes(used), 100*used/limit,
		human.Bytes(limit)) + setter
	if rejected > 0 {
		fact += "; " + plural(rejected, "write") + " failed in the last hour"
	}
	return []Finding{{
		Problem: BudgetFull, Server: names(members), Fact: fact,
		Meaning: "At the budget, writes that add data fail with QuotaExceeded. Reads, deletes and sessions continue.",
		Remedy: "delete znodes that no application needs (quoll du shows the largest subtrees), or " +
			raiseBudget(members, used, limit),
	}}
}

// raiseBudget says how to raise the data budget. It names every voter that is too small, because
// raising only the smallest limit would pass the problem on to the next.
func raiseBudget(members []Server, used, budget float64) string {
	limit := func(s *Server) memory.Limit { return memory.Limit(s.Numbers["memory_limit_bytes"]) }
	needed := memory.LimitFor(int64(used))
	small := with(members, func(s *Server) bool { return s.Mode != "observer" && limit(s) > 0 && limit(s) < needed })
	if slices.ContainsFunc(small, func(s Server) bool { return limit(&s).Capacity() == int64(budget) }) {
		return fmt.Sprintf("raise the memory limit of %s to at least %s. The limits of voters that are down or were not examined count too, "+
			"and quoll.dataBudget overrides them all.", names(small), memory.SizeUp(int64(needed)))
	}
	return fmt.Sprintf("raise quoll.dataBudget to at least %s. If that is not set, raise the memory limit of every voter, "+
		"including those that are down, to at least %s.", memory.SizeUp(needed.Capacity()), memory.SizeUp(int64(needed)))
}

// memoryLimit finds a server that the data may outgrow, and clients at the limit on watches.
func memoryLimit(s *Server) (all []Finding) {
	n := s.Numbers
	// A limit that only fits today's data would lower the budget of the whole ensemble.
	forData := int64(memory.LimitFor(int64(n["data_bytes"])))
	needed := memory.SizeUp(max(forData, 3*int64(n["data_budget_bytes"])))
	if n["memory_too_small"] != 0 {
		allowed, remedy := "the ensemble has no data budget", "raise its memory limit"
		if b := n["data_budget_bytes"]; b > 0 {
			allowed = "the data budget is " + human.Bytes(b)
			remedy += " to at least " + needed
		}
		if n["memory_limit_bytes"] >= float64(forData) { // otherwise that budget would stop writes
			remedy += ", or set quoll.dataBudget to a third of its current limit on all servers"
		}
		all = append(all, Finding{
			Problem: SmallMemory, Fact: "its memory limit is " + human.Bytes(n["memory_limit_bytes"]) + ", but " + allowed,
			Meaning: "A server needs three times the size of the data. This one can run out of memory before writes are rejected.",
			Remedy:  remedy + ".",
		})
	}
	if ignored := budgetVoters(s, 0); ignored != "" {
		all = append(all, Finding{
			Problem: SmallMemory, Fact: "the data budget ignores the memory limit of " + ignored + budgetSetter(s),
			Meaning: "That limit was too small for the data when the server joined. Writes continue, but it can run out of memory.",
			Remedy:  "raise that limit to at least " + needed + ".",
		})
	}
	if rejected := n["watches_rejected_last_hour"]; rejected > 0 {
		all = append(all, Finding{
			Problem: ManyWatches, Fact: plural(rejected, "request") + " to set a watch failed in the last hour",
			Meaning: "The server's memory is full, or one connection's watches have reached a quarter of quoll.dataBudget. " +
				"Further ones fail with QuotaExceeded, and the server's log names the client that holds the most.",
			Remedy: "use one persistent recursive watch (addWatch) on the parent instead of one watch per znode, or raise the memory limit.",
		})
	}
	return all
}

// budgetVoters names the voters whose limit sets the budget (state 1) or is ignored (state 0).
func budgetVoters(s *Server, state float64) string {
	var all []string
	for id, n := range s.Numbers.Labelled("data_budget_voter") {
		if n == state {
			all = append(all, "server."+id)
		}
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func budgetSetter(s *Server) string {
	if id := budgetVoters(s, 1); id != "" {
		return "; " + id + " sets the budget"
	}
	return ""
}

// MemoryUse breaks a server's memory down by use. It returns "" if the server has no memory limit
// and uses little, or does not report this.
func MemoryUse(s *Server) string {
	var uses []string
	var total float64
	for u := range memory.Uses {
		if n := s.Numbers[u.String()+"_memory_used_bytes"]; n > 0 {
			uses, total = append(uses, u.String()+" "+human.Bytes(n)), total+n
		}
	}
	switch limit := s.Numbers["memory_limit_bytes"]; {
	case total > 0 && limit > 0:
		return fmt.Sprintf("uses %s of %s: %s%s", human.Bytes(total), human.Bytes(limit), strings.Join(uses, ", "), budgetSetter(s))
	case total > 64<<20:
		return fmt.Sprintf("uses %s: %s", human.Bytes(total), strings.Join(uses, ", "))
	}
	return ""
}
