#compdef netbank
_netbank() {
	local -a found
	found=(${(f)"$(COMP_LINE="${words[1,CURRENT]}" netbank)"})
	compset -P '--*='
	if (($#found)); then compadd -a found; else _files; fi
}
# The file is either loaded from fpath at the first completion, or sourced.
if [[ $funcstack[1] == _netbank ]]; then _netbank; else compdef _netbank netbank; fi
