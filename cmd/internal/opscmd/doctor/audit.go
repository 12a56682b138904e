package doctor

import "quoll/transport/fourletter"

// auditLog finds a server whose writes wait for its audit log.
func auditLog(s *Server) []Finding {
	if !diagnosed(s) || s.Diagnosis.AuditStall == nil {
		return nil
	}
	stall := s.Diagnosis.AuditStall
	return []Finding{{
		Problem: AuditStalled, Fact: "writes are waiting for the audit log on " + stall.Output + ": " + stall.Cause(),
		Meaning: "Its clients can read, but not write. It has " +
			plural(float64(stall.Records), "record") + " only in memory.",
		Remedy: fourletter.AuditRemedy + ".",
	}}
}
