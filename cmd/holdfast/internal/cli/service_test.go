package cli_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
)

const systemdFiles = "../../../../deploy/systemd/"

// The example configuration for systemd is valid once it has an ID, and the service runs `server`
// with it.
func TestServiceFileRunsTheServer(t *testing.T) {
	shown, _ := offline(t).succeed(t, "config", "show", "server", "--config", systemdFiles+"holdfast.yaml", "--id", "1")
	require.Regexp(t, `data +/var/lib/holdfast +file`, shown)
	unit, err := os.ReadFile(systemdFiles + "holdfast.service")
	require.NoError(t, err)
	require.Contains(t, string(unit), "\nExecStart=/usr/bin/holdfast server --config /etc/holdfast/holdfast.yaml\n")
	require.Contains(t, string(unit), "\nType=notify\n")
}

// The backup service has valid settings, and keeps the backups where it may write.
func TestBackupServiceMakesBackups(t *testing.T) {
	unit, err := os.ReadFile(systemdFiles + "holdfast-backup.service")
	require.NoError(t, err)
	_, line, found := strings.Cut(string(unit), "\nExecStart=/usr/bin/holdfast ")
	require.True(t, found)
	line, _, _ = strings.Cut(line, "\n")
	args := strings.Fields(line)
	require.Equal(t, []string{"backup", "create", "/var/lib/holdfast-backup"}, args[:3])
	require.Contains(t, string(unit), "\nStateDirectory=holdfast-backup\n")
	offline(t).succeed(t, append([]string{"config", "show"}, args...)...)
}

// systemd accepts the service files.
func TestServiceFilesAreValid(t *testing.T) {
	analyze, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("systemd is not installed")
	}
	self, err := os.Executable()
	require.NoError(t, err)
	verify := func(name, text string) string {
		file := testnode.File(t, name, text)
		// It only warns of some mistakes.
		out, err := exec.Command(analyze, "verify", "--man=no", file).CombinedOutput()
		if err != nil {
			return err.Error() + ": " + string(out)
		}
		return string(out)
	}
	if verify("holdfast.service", "[Service]\nExecStart="+self+"\n") != "" {
		t.Skip("systemd-analyze does not work here")
	}
	for _, name := range []string{"holdfast.service", "holdfast-backup.service"} {
		unit, err := os.ReadFile(systemdFiles + name)
		require.NoError(t, err)
		text := strings.ReplaceAll(string(unit), "ExecStart=/usr/bin/holdfast ", "ExecStart="+self+" ")
		require.Empty(t, verify(name, text))
		require.NotEmpty(t, verify(name, strings.Replace(text, "UMask=", "UMaks=", 1)), "it finds mistakes")
	}
}

// `check host` takes the settings of the server from the same file, and reports each check. How it
// ends depends on this machine.
func TestCheckHostHasTheSettingsOfTheServer(t *testing.T) {
	dir := t.TempDir()
	settings := "server: {id: 1, new: yes, listen: '127.0.0.1:0', peers: {1: '127.0.0.1:1'}, data: '" + filepath.Join(dir, "data") + "'}"
	file := testnode.File(t, "holdfast.yaml", settings)
	code, out, talk := offline(t).run("check", "host", "--config", file)
	require.Contains(t, []int{exit.OK, exit.Violation, exit.Undecided}, code, talk)
	for _, check := range []string{"disk", "memory", "files", "address"} {
		require.Regexp(t, `(?m)^(ok|problem|unknown) +`+check+` `, out)
	}
	require.Contains(t, out, "--listen 127.0.0.1:0 is free")
	require.NoDirExists(t, filepath.Join(dir, "data"))
	_, out, _ = offline(t).run("check", "host", "--config", file, "-o", "json")
	require.Contains(t, out, `"findings"`)
	offline(t).fail(t, exit.Usage, "--id is missing", "check", "host", "--config", file, "--id", "0")
}
