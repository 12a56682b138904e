package servecmd

import (
	"os"
	"regexp"
	"slices"
	"strings"
)

// jvmFlag is the hidden flag through which serve receives JVM flags, so that it can log them.
const jvmFlag = "--jvm-flag="

// jvmFlags are the prefixes of java's flags other than -D. ZooKeeper's start scripts pass them in
// $JVMFLAGS and $SERVER_JVMFLAGS.
var jvmFlags = strings.Fields("-X -ea -enableassertions -da -disableassertions -esa -enablesystemassertions " +
	"-dsa -disablesystemassertions -verbose -server -client -d32 -d64 -showversion --show-version -splash: " +
	"-agentlib: -agentpath: -javaagent: --enable- --disable- --illegal-access --finalization= --sun-misc- --add- --limit- --patch-module")

// jvmFlagsWithValue consume the next argument unless they contain =.
var jvmFlagsWithValue = strings.Fields("-cp -classpath --class-path -p --module-path --upgrade-module-path --add-modules " +
	"--limit-modules --add-exports --add-opens --add-reads --patch-module -jar")

// classOfZooKeeper is the prefix of the main class that ZooKeeper's scripts start.
const classOfZooKeeper = "org.apache.zookeeper."

// MarkJVMFlags lets serve be invoked like java: arguments that only a JVM understands become values
// of jvmFlag. It inserts the words of QUOLL_JVM_FLAGS, in which scripts pass flags that may hold
// passwords.
func MarkJVMFlags(args []string) []string {
	if len(args) == 0 || args[0] != "serve" {
		return args
	}
	marked := args[:1:1]
	splitsInShell := func(r rune) bool { return r == ' ' || r == '\t' || r == '\n' }
	args = splitQuoted(append(strings.FieldsFunc(os.Getenv("QUOLL_JVM_FLAGS"), splitsInShell), args[1:]...))
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case arg == "--":
			return append(marked, args[i:]...)
		case slices.Contains(jvmFlagsWithValue, arg) && i+1 < len(args):
			i++
			marked = append(marked, jvmFlag+arg+" "+args[i])
		case strings.HasPrefix(arg, classOfZooKeeper),
			slices.ContainsFunc(jvmFlags, func(flag string) bool { return strings.HasPrefix(arg, flag) }):
			marked = append(marked, jvmFlag+arg)
		default:
			marked = append(marked, arg)
		}
	}
	return marked
}

// laterFlag matches the start of a flag after white space of any kind.
var laterFlag = regexp.MustCompile(`[\s\p{Z}]-[XD]`)

// splitQuoted undoes the quoting of a whole variable: "$JVMFLAGS" arrives as one argument, possibly
// empty. So do flags with a no-break space between them, at which no shell splits.
func splitQuoted(args []string) (split []string) {
	for _, arg := range args {
		switch {
		case arg == "":
		case strings.HasPrefix(arg, "-") && laterFlag.MatchString(arg):
			split = append(split, strings.Fields(arg)...)
		default:
			split = append(split, arg)
		}
	}
	return split
}

var jvmFlagName = regexp.MustCompile(`^(-XX:)?[^:=\s]*`)

// jvmFlagNames returns the flags without their arguments, which may hold other programs' secrets.
func jvmFlagNames(flags []string) string {
	names := make([]string, len(flags))
	for i, flag := range flags {
		names[i] = jvmFlagName.FindString(flag)
	}
	return strings.Join(names, " ")
}
