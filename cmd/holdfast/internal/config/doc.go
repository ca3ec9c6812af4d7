// Package config sets each flag of a command from the command line, the environment, the
// configuration file or its default, and reports the origin.
//
// A setting is a flag. Its variable is HOLDFAST_ and the flag's name in capitals with underscores:
// --metrics-addr is HOLDFAST_METRICS_ADDR. In the YAML file it has the flag's name, either at the
// top level, for every command that has such a flag, or in the section of one command, which takes
// precedence:
//
//	endpoints: [127.0.0.1:7001, 127.0.0.1:7002]
//	server:
//	  id: 1
//	  peers: {1: 127.0.0.1:7001, 2: 127.0.0.1:7002, 3: 127.0.0.1:7003}
//
// Invariants:
//
//	CFG-1   For each setting, the order of precedence is flag, environment, file, default.
//	CFG-2   An unknown or duplicate name in the file is an error that names the line, and the
//	        nearest known name.
//	CFG-3   A value that does not parse is an error that names its origin.
//	CFG-4   Flags that apply to one invocation (see Argument) come only from the command line.
//	CFG-5   Lists are split at commas, spaces and line breaks, whatever their origin; an empty value
//	        between two commas is an error.
//	CFG-6   Leading zeros do not make an integer octal. Only 0x, 0o and 0b select another base.
//	CFG-7   A repeated flag replaces its earlier value, unless that would drop a selection of keys
//	        or data.
//	CFG-8   ~ and variables in a path are expanded, unless the path exists as it is written. A
//	        variable without a value is an error.
package config
