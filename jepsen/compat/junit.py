"""junit.py FILE...: prints passed, failed and skipped of junit reports."""
import sys
import xml.etree.ElementTree as tree

passed = failed = skipped = 0
for case in (case for name in sys.argv[1:] for case in tree.parse(name).iter("testcase")):
    if case.find("failure") is not None or case.find("error") is not None:
        failed += 1
    elif case.find("skipped") is not None:
        skipped += 1
    else:
        passed += 1
print(passed, failed, skipped)
