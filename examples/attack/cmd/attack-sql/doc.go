// Command attack-sql is a client program for the exec driver. It performs the workloads set and
// list-append on the server that its argument names:
//
//	attack-sql postgres    as the user postgres, with these tables:
//	    CREATE TABLE sets (key text, element bigint)
//	    CREATE TABLE lists (key text PRIMARY KEY, elements bigint[])
//	attack-sql mariadb     as the user root, with these tables in the database test:
//	    CREATE TABLE sets (name varchar(20), element bigint PRIMARY KEY)
//	    CREATE TABLE lists (name varchar(20) PRIMARY KEY, elements text)
//
// Each request is one transaction, at the server's default isolation level. The flag -think adds a
// pause after each step of a list-append transaction, so that transactions overlap at a low rate.
package main
