# The outcomes in which this build is worse than a baseline on purpose. An entry has these keys:
#
#   baseline  as it is passed to make regress
#   outcome   as the report names it
#   when      the values that a scenario must have, such as timeout=shortest,network=outage
#   reason    the guarantee or the trade-off that requires the difference
#   page      the page in docs that tells users about it

- baseline: zookeeper
  outcome: large-write-gap-s
  when: mix=177215,value=1000000,fsync=50ms
  reason: the mix sends a gigabyte at once, and large writes wait their turn so that memory stays bounded
  page: develop/COMPATIBILITY.md#consistency-guarantees
