package doctor

import (
	"fmt"
	"slices"

	"quoll/internal/memory"
)

// budget finds data that is near its budget. All servers have the same data, so one finding is
// enough.
func budget(members []Server) []Finding {
	var used, limit, rejected float64
	for i := range members {
		n := members[i].Numbers
		rejected += n["writes_over_budget_last_hour"]
		if b := n["data_budget_bytes"]; b > 0 && (limit == 0 || members[i].Mode == "leader") {
			used, limit = n["data_bytes"], b
		}
	}
	if limit == 0 || used < memory.NearBudget*limit {
		return nil
	}
	fact := fmt.Sprintf("the data takes %s, %.0f %% of its budget of %s", size(used), 100*used/limit, size(limit))
	if rejected > 0 {
		fact += "; " + plural(rejected, "write") + " failed in the last hour"
	}
	return []Finding{{
		Illness: BudgetFull, Server: names(members), Fact: fact,
		Meaning: "At the budget, writes that add data fail with QuotaExceeded. Reads, deletes and sessions continue.",
		Remedy:  "delete znodes (quoll du shows the largest subtrees), or " + raiseBudget(members, used, limit),
	}}
}

// raiseBudget says how to make room for the data. It names every voter that is too small, because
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
	if n["memory_too_small"] != 0 {
		allowed := "the ensemble has no data budget"
		if b := n["data_budget_bytes"]; b > 0 {
			allowed = "the data budget is " + size(b)
		}
		all = append(all, Finding{
			Illness: SmallMemory, Fact: "its memory limit is " + size(n["memory_limit_bytes"]) + ", but " + allowed,
			Meaning: "A server needs three times the size of the data. This one can run out of memory before writes are rejected.",
			Remedy:  "raise its memory limit, or set quoll.dataBudget to a third of that limit on all servers.",
		})
	}
	if rejected := n["watches_rejected_last_hour"]; rejected > 0 {
		all = append(all, Finding{
			Illness: ManyWatches, Fact: plural(rejected, "request") + " to set a watch failed in the last hour",
			Meaning: "The watches of one connection may use a quarter of the data budget. Further ones fail with QuotaExceeded.",
			Remedy:  "use one persistent recursive watch (addWatch) on the parent instead of one watch per znode, or raise the memory limit.",
		})
	}
	return all
}
