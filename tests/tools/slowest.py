"""Prints the ten slowest tests in nextest's JUnit reports: slowest.py REPORT..."""

from __future__ import annotations

import sys
from pathlib import Path
from xml.etree import ElementTree


def main(reports: list[Path]) -> None:
    tests = [
        (float(test.get("time", "0")), test.attrib["name"], report.parent.name)
        for report in reports
        for test in ElementTree.parse(report).iter("testcase")
    ]
    print("\nSlowest tests:")
    for seconds, name, profile in sorted(tests, reverse=True)[:10]:
        print(f"{seconds:6.0f} s  {name}" + (f" ({profile})" if len(reports) > 1 else ""))
    print("All timings:", *reports)


if __name__ == "__main__":
    main([Path(argument) for argument in sys.argv[1:]])
