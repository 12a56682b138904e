# fish completion for quoll. The program lists the candidates; if there are none, complete file names.
function __quoll_complete
    set -l words (commandline -opc) (commandline -ct)
    set -l found ($words[1] complete -- $words[2..-1] 2>/dev/null)
    if set -q found[1]
        printf '%s\n' $found
    else
        __fish_complete_path $words[-1]
    end
end
complete -c quoll -f -a '(__quoll_complete)'
