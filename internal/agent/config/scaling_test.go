package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"
)

// A worker is started with this node's own flags: whatever flag is added one day goes along by itself.
func TestAWorkerGetsEveryFlagOfItsNodeButThoseThatMakeItThisNode(t *testing.T) {
	var c Config
	v := reflect.ValueOf(&c).Elem()
	var fill func(v reflect.Value)
	fill = func(v reflect.Value) {
		for i := range v.NumField() {
			field, tag := v.Field(i), v.Type().Field(i).Tag
			switch {
			case tag.Get("kong") == "-":
			case v.Type().Field(i).Anonymous:
				fill(field)
			case field.Type() == reflect.TypeFor[time.Duration]():
				field.SetInt(int64(i+1) * int64(time.Second))
			case field.Kind() == reflect.String:
				field.SetString("/text of " + v.Type().Field(i).Name)
			case field.Kind() == reflect.Bool:
				field.SetBool(true)
			case field.CanInt():
				field.SetInt(int64(100 + i))
			case field.Type() == reflect.TypeFor[[]string]():
				field.Set(reflect.ValueOf([]string{"a", "b"}))
			default:
				t.Fatalf("%s is a %v, which no worker can be given", v.Type().Field(i).Name, field.Type())
			}
		}
	}
	fill(v)
	c.CustomerAddr, c.PartnerAddr, c.OperatorAddr, c.ScalePort = "localhost:8080", "127.0.0.1:8443", "[::1]:9090", 7210
	c.DrainNotice, c.CoreConns = 0, 0 // their defaults are others
	c.Again = []string{"serve", "--verbose=false"}
	args, err := c.WorkerArgs(3, "/a/token")
	if err != nil || !slices.Equal(args[:2], c.Again) {
		t.Fatalf("%q, %v", args, err)
	}
	var got Config
	parser, err := kong.New(&got)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := parser.Parse(args[2:]); err != nil {
		t.Fatalf("%v of %q", err, args[2:])
	}
	want := c
	want.CustomerAddr, want.PartnerAddr, want.OperatorAddr = "localhost:7230", "127.0.0.1:7231", "[::1]:7232"
	want.DataDir, want.Role, want.JoinTokenFile, want.JoinByKey = "", "worker", "/a/token", false
	want.PeerAddr, want.PeerAdvertise, want.OperatorAdvertise, want.BootstrapExpect, want.Join, want.AcceptClock = "", "", "", 0, nil, false
	want.Scaling, want.Again, want.MetricsAddr = got.Scaling, nil, ""
	want.ArchiveFlags = got.ArchiveFlags // only coordinators write it
	if got.Scaling.Scale != "" || got.Archive != "" || got.S3.Credentials != "" || !reflect.DeepEqual(got, want) {
		t.Errorf("the worker gets\n%+v\nwant\n%+v", got, want)
	}
}

func TestAutomaticExpansionIsToldWhatItCannotDo(t *testing.T) {
	f := func(scale, auto, want string) {
		t.Helper()
		c := Config{PeerAddr: "127.0.0.1:7000", CustomerAddr: "127.0.0.1:8080", PartnerAddr: "127.0.0.1:8443", OperatorAddr: "127.0.0.1:9090", OperatorTokenFile: "t", CustomerURL: "http://localhost:8080", DataDir: "d", CoreSeats: 64, Scaling: Scaling{Scale: scale, ScaleAuto: auto}}
		err := c.CheckFlags()
		if got := errorText(err); got != want {
			t.Errorf("%q: %q, want %q", auto, got, want)
		}
	}
	f("", "", "")
	f("local", "max=8", "")
	f("", "max=8", "--scale-auto needs --scale; add --scale standby, local, exec or kubernetes")
	f("exec", "max=65", "")
	f("local", "max=65", "--scale-auto: max is 65; with --scale local it must be 1 to 64")
	f("local", "max=8,min=9", "--scale-auto: min is 9; it may be 0 to 8")
}

func TestParseTraffic(t *testing.T) {
	f := func(want string, all ...string) {
		t.Helper()
		got, err := ParseTraffic(all)
		if err == nil && len(got) == len(all) && want == "" {
			return
		}
		if err == nil || want == "" || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", all, err, want)
		}
	}
	f("")
	f("", "haproxy=unix:/run/haproxy/admin.sock", "haproxy=tcp:127.0.0.1:9999", "hook=/usr/local/bin/steer --now")
	f("on loopback only", "haproxy=tcp:10.0.0.1:9999")
	f("the hook is empty", "hook=")
	f("write haproxy=", "nginx=x")
	f("at most 16", make([]string, TrafficMax+1)...)
}
