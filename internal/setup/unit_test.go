package setup

import "testing"

func TestAUnitNamesADirectoryAboveTheArchive_ButNoSystemDirectory(t *testing.T) {
	f := func(archive, want string, warns bool) {
		t.Helper()
		if got := writableFor(archive); got != want || (mountWarning(archive) != "") != warns {
			t.Errorf("%s: %s is writable, want %s; the warning is %q", archive, got, want, mountWarning(archive))
		}
	}
	f("/mnt/netbank-archive/", "/mnt", false)
	f("/srv/nas/netbank/archive", "/srv", false)
	f("/mnt", "/mnt", true)
	f("/data/archive", "/data", true)
	f("/archive/", "/archive", true)
	f("/var/archive", "/var/archive", true)
	f("/var/lib/archive", "/var/lib/archive", true)
	f("/usr/local/archive", "/usr/local/archive", true)
	newBankFolder(t, threeHosts+" --archive=/archive").has("printed", "Warning: systemd opens /archive")
}

func TestUpgradeKeepsWhatWasAddedToAnEarlierUnit(t *testing.T) {
	b := newBankFolder(t, threeHosts+" --archive=/srv/nas/netbank")
	const name = "nodes/10.0.0.2/netbank-coordinator.service"
	b.save("nodes/10.0.0.2/install.sh", "an earlier release's")
	b.save(name, `[Unit]
Description=netbank coordinator
After=network-online.target time-sync.target remote-fs.target

[Service]
Type=exec
Environment=TZ=Asia/Shanghai
ExecStart=/usr/bin/netbank serve --config /etc/netbank/netbank.yaml \
	--log-level debug
# The directory of --archive.
ReadWritePaths=-/srv/nas /var/log/own
Restart=on-failure
MemoryMax=8G
ProtectSystem=strict

[Install]
WantedBy=multi-user.target
`)
	const want = `[Unit]
Description=netbank coordinator
[Service]
Environment=TZ=Asia/Shanghai
ExecStart=
ExecStart=/usr/bin/netbank serve --config /etc/netbank/netbank.yaml \
	--log-level debug
ReadWritePaths=-/srv /var/log/own
MemoryMax=8G
`
	for range 2 {
		b.run("--upgrade")
		b.has(name, dropInMarker+"\n"+want, "Type=", "Type=notify", "WantedBy", "!remote-fs")
	}
	b.has("nodes/10.0.0.2/install.sh", "config check")
}
