function __complete_netbank
    set -l line (commandline -cp)
    COMP_LINE="$line" netbank
end
complete -c netbank -f -n '__complete_netbank | string length -q' -a '(__complete_netbank)'
