# bash completion for quoll. The program lists the candidates; if there are none, complete file names.
_quoll() {
	local IFS=$'\n'
	COMPREPLY=($("$1" complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null | cut -f1))
}
complete -o default -F _quoll quoll
