package configfile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"

	"netbank/core-adapter/yamlfile"
)

// unknown is the error of a key that is no flag.
func (f *File) unknown(e yamlfile.Node) error {
	switch {
	case e.Key == flagName:
		return errors.New("one configuration file cannot include another; write all settings into one")
	case slices.Contains(RemovedKeys(), e.Key):
		return RemovedError(e.Key)
	case e.Kind == yamlfile.Mapping && len(e.Entries) > 0:
		return fmt.Errorf("unknown key %.60q; the file has no sections, so write each key without indentation, such as %s",
			e.Key, f.nearest(e.Key+"-"+e.Entries[0].Key))
	}
	return fmt.Errorf("unknown key %.60q; the nearest known key is %s", e.Key, f.nearest(e.Key))
}

// nearest returns the known key that was most likely meant. A key of which a word was left out is as near as a typing error.
func (f *File) nearest(key string) string {
	letters := strings.NewReplacer("-", "", "_", "", ".", "", " ", "")
	key = letters.Replace(strings.ToLower(fmt.Sprintf("%.60s", key)))
	far := func(name string) int {
		name = letters.Replace(name)
		d := levenshtein.ComputeDistance(key, name)
		if len(key) >= 3 && strings.Contains(name, key) || strings.HasPrefix(key, name) && 2*len(name) > len(key) {
			return min(100*d, 100+d)
		}
		return 100 * d
	}
	names := slices.Sorted(maps.Keys(f.flags))
	return f.flags[slices.MinFunc(names, func(a, b string) int { return cmp.Compare(far(a), far(b)) })].Name
}
