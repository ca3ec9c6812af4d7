package check

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/recovery"
)

// Read checks a data directory as `check data` does, and returns its contents, except for the
// records of runs. It fails if the log or the engine is damaged. It tolerates damage to the address
// book and to the copy of the partition table, because other nodes have the same information.
func Read(files env.FS, dir string) (*recovery.Found, error) {
	s, unlock, err := openSurvey(files, dir)
	if err != nil {
		return nil, err
	}
	defer unlock()
	s.run()
	s.violations = slices.DeleteFunc(s.violations, func(v verdict.Violation) bool {
		return v.Fingerprint == oracleIdentity+"/peers" || v.Fingerprint == oracleRecords+"/table"
	})
	switch v := s.verdict(); {
	case v.Outcome == verdict.Vacuous, v.Outcome == verdict.Pass && s.log == nil:
		return nil, exit.With(exit.Failure, fmt.Errorf("%s holds no data", dir), useDataDir)
	case v.Outcome != verdict.Pass:
		return nil, exit.With(exit.Failure, errors.New(dir+" is damaged: "+strings.Join(v.Reasons, "; ")),
			"`holdfast check data "+dir+"` shows more")
	}
	return &recovery.Found{Owner: s.id, Log: s.log, States: s.states, Table: s.table}, nil
}
