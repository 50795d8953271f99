complete -o default -C netbank netbank
