package admin

// Word is a four-letter word: a command sent as the first four bytes of a connection, in place of a
// frame length.
type Word string

// The four-letter words. TelnetClose is what a telnet client sends when interrupted; it has no
// response.
const (
	Conf        Word = "conf"
	Cons        Word = "cons"
	Crst        Word = "crst"
	Diag        Word = "diag"
	Dirs        Word = "dirs"
	Dump        Word = "dump"
	Envi        Word = "envi"
	Gtmk        Word = "gtmk"
	Hash        Word = "hash"
	Isro        Word = "isro"
	Mntr        Word = "mntr"
	Ruok        Word = "ruok"
	Srst        Word = "srst"
	Srvr        Word = "srvr"
	Stat        Word = "stat"
	Stmk        Word = "stmk"
	Wchc        Word = "wchc"
	Wchp        Word = "wchp"
	Wchs        Word = "wchs"
	TelnetClose Word = "\xff\xf4\xff\xfd"
)

// wordRule describes how to respond to a word.
type wordRule struct {
	always   bool // executed even while the server does not serve
	noStatus bool // needs no Status, so a busy server can respond too
	disk     bool // prints Measurer.DiskUsage
	files    bool // prints Measurer.OpenFiles
	write    func(*response)
}

var wordRules = map[Word]wordRule{
	Conf:        {write: (*response).conf, disk: true},
	Cons:        {write: (*response).cons},
	Crst:        {write: (*response).crst},
	Diag:        {write: (*response).diag, always: true, noStatus: true},
	Dirs:        {write: (*response).dirs, disk: true},
	Dump:        {write: (*response).dump},
	Envi:        {write: (*response).envi, always: true, noStatus: true},
	Gtmk:        {write: (*response).gtmk, always: true, noStatus: true},
	Hash:        {write: (*response).hash},
	Isro:        {write: (*response).isro, always: true},
	Mntr:        {write: (*response).mntr, files: true},
	Ruok:        {write: (*response).ruok, always: true, noStatus: true},
	Srst:        {write: (*response).srst},
	Srvr:        {write: (*response).srvr},
	Stat:        {write: (*response).stat},
	Stmk:        {write: (*response).stmk, always: true, noStatus: true},
	Wchc:        {write: (*response).wchc},
	Wchp:        {write: (*response).wchp},
	Wchs:        {write: (*response).wchs},
	TelnetClose: {write: func(*response) {}, always: true, noStatus: true},
}

// Known reports whether the first four bytes of a connection are a word. No word is a valid frame
// length, since each would exceed 1.6 GB.
func Known(first [4]byte) (Word, bool) {
	return ParseWord(string(first[:]))
}

// ParseWord looks up a word by name.
func ParseWord(name string) (Word, bool) {
	_, ok := wordRules[Word(name)]
	return Word(name), ok
}
