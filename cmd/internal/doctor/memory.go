package doctor

import "fmt"

// nearBudget is the share of the data budget from which it is reported.
const nearBudget = 0.8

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
	if limit == 0 || used < nearBudget*limit {
		return nil
	}
	fact := fmt.Sprintf("the data takes %s, %.0f %% of its budget of %s", size(used), 100*used/limit, size(limit))
	if rejected > 0 {
		fact += "; " + plural(rejected, "write") + " failed in the last hour"
	}
	return []Finding{{
		Illness: BudgetFull, Server: names(members), Fact: fact,
		Meaning: "At the budget, writes that add data fail with QuotaExceeded. Reads, deletes and sessions continue.",
		Remedy:  "delete znodes (quoll du shows the largest subtrees), or raise the memory limit of the smallest voter, or quoll.dataBudget if it is set.",
	}}
}

// memory finds a server that the data may outgrow, and clients at the limit on watches.
func memory(s *Server) (all []Finding) {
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
