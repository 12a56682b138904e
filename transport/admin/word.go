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

// wordRule says how a word is answered.
type wordRule struct {
	always bool // answered even while the server does not serve
	bare   bool // needs no Status, so a busy server can answer, too
	disk   bool // prints Measurer.DiskUsage
	files  bool // prints Measurer.OpenFiles
	write  func(*answer)
}

var wordRules = map[Word]wordRule{
	Conf:        {write: (*answer).conf, disk: true},
	Cons:        {write: (*answer).cons},
	Crst:        {write: (*answer).crst},
	Diag:        {write: (*answer).diag, always: true, bare: true},
	Dirs:        {write: (*answer).dirs, disk: true},
	Dump:        {write: (*answer).dump},
	Envi:        {write: (*answer).envi, always: true, bare: true},
	Gtmk:        {write: (*answer).gtmk, always: true, bare: true},
	Hash:        {write: (*answer).hash},
	Isro:        {write: (*answer).isro, always: true},
	Mntr:        {write: (*answer).mntr, files: true},
	Ruok:        {write: (*answer).ruok, always: true, bare: true},
	Srst:        {write: (*answer).srst},
	Srvr:        {write: (*answer).srvr},
	Stat:        {write: (*answer).stat},
	Stmk:        {write: (*answer).stmk, always: true, bare: true},
	Wchc:        {write: (*answer).wchc},
	Wchp:        {write: (*answer).wchp},
	Wchs:        {write: (*answer).wchs},
	TelnetClose: {write: func(*answer) {}, always: true, bare: true},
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

// ArgumentBytes returns the length of the argument that follows the word: eight bytes for stmk, a
// big-endian trace mask, and none otherwise. Further bytes, such as the newline from echo, are
// ignored.
func (w Word) ArgumentBytes() int {
	if w == Stmk {
		return 8
	}
	return 0
}
