package servecmd

import (
	"slices"
	"strings"
)

// jvmFlag is the hidden flag of serve under which the flags of a JVM reach it, in order to be named in the log.
const jvmFlag = "--jvm-flag="

// jvmFlags begin the flags that java takes, beside -D. Start scripts of ZooKeeper hand them over in $JVMFLAGS and
// $SERVER_JVMFLAGS.
var jvmFlags = strings.Fields("-X -ea -enableassertions -da -disableassertions -esa -enablesystemassertions " +
	"-dsa -disablesystemassertions -verbose -server -client -d32 -d64 -showversion --show-version -splash: " +
	"-agentlib: -agentpath: -javaagent: --enable- --disable- --illegal-access --finalization= --sun-misc- --add- --limit- --patch-module")

// jvmFlagsWithValue take the next argument, unless there is a = in them.
var jvmFlagsWithValue = strings.Fields("-cp -classpath --class-path -p --module-path --upgrade-module-path --add-modules " +
	"--limit-modules --add-exports --add-opens --add-reads --patch-module -jar")

// classOfZooKeeper begins the name of the class that scripts of ZooKeeper start.
const classOfZooKeeper = "org.apache.zookeeper."

// MarkJVMFlags lets serve be called as java is: what only means something to a JVM becomes a value of jvmFlag.
func MarkJVMFlags(args []string) []string {
	if len(args) == 0 || args[0] != "serve" {
		return args
	}
	marked := args[:1:1]
	args = splitQuoted(args[1:])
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

// splitQuoted undoes quotes around a whole variable: "$JVMFLAGS" is one argument, or an empty one.
func splitQuoted(args []string) (split []string) {
	for _, arg := range args {
		switch {
		case arg == "":
		case strings.HasPrefix(arg, "-") && (strings.Contains(arg, " -X") || strings.Contains(arg, " -D")):
			split = append(split, strings.Fields(arg)...)
		default:
			split = append(split, arg)
		}
	}
	return split
}
