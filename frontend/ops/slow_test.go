//go:build slow

package ops

import (
	"encoding/json"
	"io"
	"reflect"
	"strings"
	"testing"
)

func TestImport_TakesAsManyLinesAsItSaysAndNoMore(t *testing.T) {
	h := changedPort(t, io.Discard, &fakeBank{}, nil, func(*Config) {})
	most := strings.Repeat("\n", ImportLinesMax-1) + customerLine
	for file, want := range map[string]Imported{
		most: {Imported: 1},
		most + "\n{}": {Imported: 1, Failed: 1, Errors: []string{
			"line 33554433: ops: the file has more lines than one import may have, 33554432; put the remaining lines into another file",
		}},
	} {
		var out Imported
		w := send(h, "POST", "/api/v1/customers?dryRun=1", token, file)
		if err := json.Unmarshal(w.Body.Bytes(), &out); err != nil || !reflect.DeepEqual(out, want) {
			t.Errorf("%d %s, want %+v", w.Code, w.Body, want)
		}
	}
}
