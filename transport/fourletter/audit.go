package fourletter

import "fmt"

// AuditStall describes an audit log for which a server's writes are waiting.
type AuditStall struct {
	Output  string `json:"output"`          // a path, or "standard output"
	Records int    `json:"records"`         // that are not written yet
	DelayMs int64  `json:"delay_ms"`        // the age of the oldest
	Error   string `json:"error,omitempty"` // empty if the output is only slow
}

// AuditRemedy says how to end an AuditStall.
const AuditRemedy = "check the program that reads the audit log, or the disk of auditlog.file. " +
	"Writes resume by themselves; a restart loses the records that are waiting"

// Cause says what is wrong with the output.
func (s *AuditStall) Cause() string {
	if s.Error != "" {
		return s.Error
	}
	return fmt.Sprintf("it is %d s behind", s.DelayMs/1000)
}
